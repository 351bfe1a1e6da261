package io.distributedlock.autoconfigure;

import java.util.List;
import java.util.ResourceBundle;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeHint;
import org.springframework.util.StringUtils;

/**
 * Lets a native image find the classes, getters and fields of other libraries that this
 * one looks up by name. {@code reflection.properties} lists them.
 */
final class ReflectionRuntimeHints implements RuntimeHintsRegistrar {

	static final ResourceBundle MEMBERS = ResourceBundle.getBundle("io.distributedlock.autoconfigure.reflection");

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		for (String type : MEMBERS.keySet()) {
			hints.reflection()
				.registerTypeIfPresent(classLoader, type, (hint) -> register(MEMBERS.getString(type), hint));
		}
	}

	private static void register(String members, TypeHint.Builder hint) {
		for (String member : StringUtils.tokenizeToStringArray(members, ",")) {
			if (member.endsWith("()")) {
				hint.withMethod(member.replace("()", ""), List.of(), ExecutableMode.INVOKE);
			}
			else {
				hint.withField(member);
			}
		}
	}

}
