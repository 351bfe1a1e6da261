package io.distributedlock.recipes.keys;

/**
 * Stands for the class {@code com.example.Keys} of the manual.
 */
public final class Keys {

	public static final String PREFIX = "shop:";

	private Keys() {
	}

	public static String of(String tenant) {
		return tenant;
	}

}
