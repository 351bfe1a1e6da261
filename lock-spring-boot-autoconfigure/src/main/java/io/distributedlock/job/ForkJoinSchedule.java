package io.distributedlock.job;

import java.io.IOException;
import java.io.InputStream;
import java.lang.StackWalker.StackFrame;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;
import org.springframework.util.ConcurrentReferenceHashMap;

/**
 * Whether a scheduled task of a {@code ForkJoinPool} repeats. That pool runs all such
 * tasks through the same frames, and does not show which one is running. So the answer is
 * read from the method that creates the task, which must also schedule it. Counting the
 * calls would not do: a task that is scheduled once for each order would look as if it
 * repeated, and lose runs.
 */
final class ForkJoinSchedule {

	private static final String RUNNABLE = Type.getDescriptor(Runnable.class);

	private static final String OBJECT = Type.getDescriptor(Object.class);

	private static final Set<Integer> THIS = Set.of(0);

	private static final Map<Class<?>, Boolean> repeating = new ConcurrentReferenceHashMap<>();

	private ForkJoinSchedule() {
	}

	/**
	 * Return whether a running task is known to repeat.
	 * @param task the frame of the task's own method
	 * @param callee the frame of the method that it has called
	 */
	static boolean repeats(StackFrame task, StackFrame callee) {
		// Only a Runnable can repeat
		return task.getMethodName().equals("run")
				&& repeating.computeIfAbsent(task.getDeclaringClass(), (type) -> read(type, callee.getMethodName()));
	}

	private static boolean read(Class<?> type, String calledMethod) {
		Set<Boolean> repetitions = new HashSet<>();
		Class<?> enclosing = type.isAnonymousClass() ? type.getEnclosingClass() : null;
		if (type.isHidden()) {
			visit(type, type.getName().replaceFirst("\\$\\$Lambda.*", ""),
					(_) -> new Uses(calledMethod, Set.of(), repetitions));
		}
		// A named class is left out, because it can have instances that are scheduled
		// elsewhere
		else if (enclosing != null) {
			String task = Type.getInternalName(type);
			visit(type, enclosing.getName(), (_) -> new Uses(task, Set.of(), repetitions));
			// The task may also schedule itself
			visit(type, type.getName(),
					(method) -> new Uses(task, method.equals("<init>") ? Set.of() : THIS, repetitions));
		}
		return repetitions.equals(Set.of(true));
	}

	private static void visit(Class<?> neighbour, String className, Function<String, MethodVisitor> ofMethod) {
		try (InputStream content = neighbour.getResourceAsStream("/" + className.replace('.', '/') + ".class")) {
			// A native image has no class files
			if (content != null) {
				new ClassReader(content).accept(new ClassVisitor(SpringAsmInfo.ASM_VERSION) {

					@Override
					public MethodVisitor visitMethod(int access, String name, String descriptor,
							@Nullable String signature, String @Nullable [] exceptions) {
						return ofMethod.apply(name);
					}

				}, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
			}
		}
		catch (IOException ex) {
			PrintableLog.of(ForkJoinSchedule.class).debug("The schedule of a task is unknown", ex);
		}
	}

	/**
	 * Finds each use of a task in one method, by following it from its creation through
	 * local variables. Only a direct call of a scheduler counts as repeating.
	 */
	private static final class Uses extends MethodVisitor {

		/**
		 * The method that a lambda calls, or the name of an anonymous class.
		 */
		private final String task;

		private final Set<Boolean> repetitions;

		private final Set<Integer> variables;

		private boolean onStack;

		private boolean onStackBeforeLoad;

		Uses(String task, Set<Integer> variables, Set<Boolean> repetitions) {
			super(SpringAsmInfo.ASM_VERSION);
			this.task = task;
			this.variables = new HashSet<>(variables);
			this.repetitions = repetitions;
		}

		@Override
		public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap, Object... arguments) {
			use(false);
			this.onStack = descriptor.endsWith(RUNNABLE) && arguments.length > 1
					&& arguments[1] instanceof Handle method && method.getName().equals(this.task);
		}

		@Override
		public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
			String parameters = descriptor.substring(0, descriptor.indexOf(')'));
			if (parameters.contains(RUNNABLE) || parameters.contains(OBJECT)) {
				use(schedulesRepeatedly(owner, name));
			}
			this.onStack |= name.equals("<init>") && owner.equals(this.task);
		}

		@Override
		public void visitVarInsn(int opcode, int variable) {
			if (opcode == Opcodes.ASTORE && this.onStack) {
				this.variables.add(variable);
				this.onStack = false;
			}
			this.onStackBeforeLoad = this.onStack;
			this.onStack |= opcode == Opcodes.ALOAD && this.variables.contains(variable);
		}

		@Override
		public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
			if (opcode == Opcodes.PUTFIELD || opcode == Opcodes.PUTSTATIC) {
				use(false);
			}
			else if (opcode == Opcodes.GETFIELD && owner.equals(this.task)) {
				// The task was loaded only to read one of its fields
				this.onStack = this.onStackBeforeLoad;
			}
		}

		@Override
		public void visitInsn(int opcode) {
			if (opcode == Opcodes.AASTORE || opcode == Opcodes.ARETURN
					|| (opcode >= Opcodes.POP && opcode <= Opcodes.SWAP)) {
				use(false);
			}
		}

		private static boolean schedulesRepeatedly(String owner, String method) {
			return (owner.startsWith("java/util/concurrent/") || owner.startsWith("org/springframework/scheduling/"))
					&& (method.equals("scheduleAtFixedRate") || method.equals("scheduleWithFixedDelay"));
		}

		private void use(boolean repeats) {
			if (this.onStack) {
				this.repetitions.add(repeats);
			}
			this.onStack = false;
		}

	}

}
