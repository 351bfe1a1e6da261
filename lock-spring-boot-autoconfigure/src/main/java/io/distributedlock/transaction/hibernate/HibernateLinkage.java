package io.distributedlock.transaction.hibernate;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodHandles.Lookup;
import java.lang.invoke.MethodType;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.InternalApi;

import org.springframework.asm.ClassReader;
import org.springframework.core.NativeDetector;
import org.springframework.core.io.ClassPathResource;

/**
 * Checks that Hibernate has all types and members that this package uses. The JVM would
 * find out only in the middle of a locked call. The types and members are read from this
 * package's class files, so there is no list to keep up to date.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class HibernateLinkage {

	private static final String PACKAGE = HibernateLinkage.class.getPackageName().replace('.', '/');

	private static final int CLASS = 7;

	private static final int FIELD = 9;

	private static final int INTERFACE_METHOD = 11;

	private static volatile boolean linked;

	private HibernateLinkage() {
	}

	/**
	 * Check the version of Hibernate on the class path.
	 * @throws IllegalStateException if anything is missing
	 */
	public static void check() {
		// A native image has no class files
		if (!linked && !NativeDetector.inNativeImage()) {
			check(HibernateLinkage.class.getClassLoader());
			linked = true;
		}
	}

	/**
	 * Check the version of Hibernate that a class loader has.
	 * @param loader has Hibernate and this package
	 * @throws IllegalStateException if anything is missing
	 */
	public static void check(ClassLoader loader) {
		List<String> classes = new ArrayList<>(List.of(PACKAGE + "/HibernateContext"));
		try {
			for (int i = 0; i < classes.size(); i++) {
				ClassPathResource file = new ClassPathResource(classes.get(i) + ".class", loader);
				if (file.exists()) {
					link(new ClassReader(file.getContentAsByteArray()), loader, classes);
				}
			}
		}
		catch (IOException | ReflectiveOperationException | TypeNotPresentException | LinkageError ex) {
			throw new IllegalStateException(("This version of Hibernate lacks something that locks need to reload JPA "
					+ "entities (%s). Use Hibernate 6.6 or 7. Or, once the whole application reads entities only "
					+ "inside their locks, set 'distributed-lock.transaction.reload-entities' to false. Other code "
					+ "could then lose updates. See docs/jpa.md#what-you-must-do.")
				.formatted(ex), ex);
		}
	}

	/**
	 * Resolve the constants of a class, and add the classes of this package among them.
	 */
	private static void link(ClassReader file, ClassLoader loader, List<String> classes)
			throws ReflectiveOperationException {
		char[] buffer = new char[file.getMaxStringLength()];
		for (int i = 1; i < file.getItemCount(); i++) {
			int constant = file.getItem(i);
			int kind = (constant != 0) ? file.readByte(constant - 1) : 0;
			boolean member = kind >= FIELD && kind <= INTERFACE_METHOD;
			String type = member ? file.readClass(constant, buffer)
					: (kind == CLASS) ? file.readUTF8(constant, buffer) : "";
			if (type.startsWith(PACKAGE) && !classes.contains(type)) {
				classes.add(type);
			}
			if (type.startsWith("org/hibernate/") || type.startsWith("jakarta/persistence/")) {
				Class<?> owner = Class.forName(type.replace('/', '.'), false, loader);
				if (member) {
					int entry = file.getItem(file.readUnsignedShort(constant + 2));
					find(owner, file.readUTF8(entry, buffer), file.readUTF8(entry + 2, buffer), loader);
				}
			}
		}
	}

	private static void find(Class<?> owner, String name, String descriptor, ClassLoader loader)
			throws ReflectiveOperationException {
		Lookup lookup = MethodHandles.publicLookup();
		boolean field = !descriptor.startsWith("(");
		MethodType type = MethodType.fromMethodDescriptorString(field ? "()" + descriptor : descriptor, loader);
		try {
			if (field) {
				lookup.findStaticGetter(owner, name, type.returnType());
			}
			else if (name.equals("<init>")) {
				lookup.findConstructor(owner, type);
			}
			else {
				lookup.findVirtual(owner, name, type);
			}
		}
		catch (IllegalAccessException _) {
			lookup.findStatic(owner, name, type);
		}
	}

}
