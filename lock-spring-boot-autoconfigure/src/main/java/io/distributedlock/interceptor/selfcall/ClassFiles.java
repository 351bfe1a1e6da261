package io.distributedlock.interceptor.selfcall;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.interceptor.selfcall.Call.Member;
import org.jspecify.annotations.Nullable;

import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;

/**
 * Reads the code of one bean: that of its class and its supertypes, and of the classes
 * that are nested beside them. Any other class is treated as having no methods, and so is
 * one without a class file, as in a native image.
 */
final class ClassFiles {

	private static final Value CONSTRUCTED = new Value.Mark("constructed");

	private final Class<?> beanClass;

	private final Set<String> outermost = new HashSet<>();

	private final Map<String, ClassFile> files = new HashMap<>();

	private final Set<Member> constructing = new HashSet<>();

	ClassFiles(Class<?> beanClass, Collection<Class<?>> types) {
		this.beanClass = beanClass;
		for (Class<?> type : types) {
			this.outermost.add(outermost(Type.getInternalName(type)));
		}
	}

	private static String outermost(String type) {
		int end = type.indexOf('$');
		return (end > 0) ? type.substring(0, end) : type;
	}

	Collection<Code> methodsOf(String type) {
		return read(type).methods.values();
	}

	/**
	 * Find a method in a class or its superclasses.
	 * @param type the internal name of the class
	 * @param method the name and descriptor of the method
	 * @return its code, or null if that is not known
	 */
	@Nullable Code find(String type, Member method) {
		ClassFile file = read(type);
		Code code = file.methods.get(method.name() + method.descriptor());
		return (code != null || file.parent == null) ? code : find(file.parent, method);
	}

	/**
	 * Work out what a constructor creates.
	 * @param constructor the constructor
	 * @param arguments the new object and the arguments
	 * @return the object, which is unknown unless it can reach the bean
	 */
	Value construct(Member constructor, List<Value> arguments) {
		if (arguments.stream().noneMatch((argument) -> argument.equals(ValueConstants.THIS) || argument.isCallback())) {
			return ValueConstants.UNKNOWN;
		}
		String parent = read(constructor.owner()).parent;
		// The continuation of a suspending function is not a callback, because it only
		// resumes that function
		if (parent == null || parent.equals("kotlin/coroutines/jvm/internal/ContinuationImpl")) {
			return ValueConstants.UNKNOWN;
		}
		List<Value> given = new ArrayList<>(arguments);
		given.set(0, CONSTRUCTED);
		Map<String, Value> fields = new HashMap<>();
		addFields(constructor, given, fields);
		return new Value.Inner(constructor.owner(), fields);
	}

	private void addFields(Member constructor, List<Value> arguments, Map<String, Value> fields) {
		Code code = find(constructor.owner(), constructor);
		if (constructor.owner().startsWith("kotlin/jvm/internal/") && arguments.contains(ValueConstants.THIS)) {
			// A function reference of Kotlin keeps its object in this field
			fields.put("receiver", ValueConstants.THIS);
		}
		if (code != null && this.constructing.add(constructor)) {
			for (Call call : code.calls(arguments, this)) {
				boolean own = !call.arguments().isEmpty() && call.arguments().get(0).equals(CONSTRUCTED);
				if (own && call.opcode() == Opcodes.PUTFIELD) {
					fields.put(call.member().name(), call.arguments().get(1));
				}
				else if (own && call.member().isConstructor()) {
					addFields(call.member(), call.arguments(), fields);
				}
			}
			this.constructing.remove(constructor);
		}
	}

	private ClassFile read(String type) {
		ClassFile file = this.files.get(type);
		if (file == null) {
			file = new ClassFile(type);
			if (this.outermost.contains(outermost(type))) {
				try (InputStream content = this.beanClass.getResourceAsStream("/" + type + ".class")) {
					if (content != null) {
						new ClassReader(content).accept(file, ClassReader.SKIP_FRAMES);
					}
				}
				catch (IOException ex) {
					throw new IllegalStateException("Cannot read " + type, ex);
				}
			}
			this.files.put(type, file);
		}
		return file;
	}

	private static final class ClassFile extends ClassVisitor {

		private final String type;

		private final Map<String, Code> methods = new LinkedHashMap<>();

		private @Nullable String parent;

		private @Nullable String source;

		ClassFile(String type) {
			super(SpringAsmInfo.ASM_VERSION);
			this.type = type;
		}

		@Override
		public void visit(int version, int access, String name, @Nullable String signature, @Nullable String parent,
				String @Nullable [] interfaces) {
			this.parent = parent;
		}

		@Override
		public void visitSource(@Nullable String source, @Nullable String debug) {
			this.source = source;
		}

		@Override
		public @Nullable MethodVisitor visitMethod(int access, String name, String descriptor,
				@Nullable String signature, String @Nullable [] exceptions) {
			if ((access & (Opcodes.ACC_ABSTRACT | Opcodes.ACC_NATIVE)) != 0) {
				return null;
			}
			Code code = new Code(new Member(this.type, name, descriptor), access, this.source);
			this.methods.put(name + descriptor, code);
			return code;
		}

	}

}
