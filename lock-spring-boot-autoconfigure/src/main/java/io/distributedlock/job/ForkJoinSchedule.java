package io.distributedlock.job;

import java.io.IOException;
import java.io.InputStream;
import java.lang.StackWalker.StackFrame;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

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
enum ForkJoinSchedule {

	REPEATING, ONCE, UNKNOWN;

	private static final String RUNNABLE = Type.getDescriptor(Runnable.class);

	private static final String OBJECT = Type.getDescriptor(Object.class);

	private static final Map<Class<?>, ForkJoinSchedule> ofTaskClasses = new ConcurrentReferenceHashMap<>();

	/**
	 * Return the schedule of a running task.
	 * @param task the frame of the task's own method
	 * @param callee the frame of the method that it has called
	 */
	static ForkJoinSchedule of(StackFrame task, StackFrame callee) {
		// Only a Runnable can repeat. The JDK's own are the timeouts and delays of
		// futures
		if (!task.getMethodName().equals("run") || task.getClassName().startsWith("java.")) {
			return ONCE;
		}
		return ofTaskClasses.computeIfAbsent(task.getDeclaringClass(), (type) -> read(type, callee.getMethodName()));
	}

	private static ForkJoinSchedule read(Class<?> type, String calledMethod) {
		if (type.isHidden()) {
			return read(type, type.getName().replaceFirst("\\$\\$Lambda.*", ""), calledMethod);
		}
		// Any other class can have instances that are scheduled elsewhere
		Class<?> enclosing = type.isAnonymousClass() ? type.getEnclosingClass() : null;
		return (enclosing != null) ? read(type, enclosing.getName(), Type.getInternalName(type)) : UNKNOWN;
	}

	private static ForkJoinSchedule read(Class<?> type, String creator, String task) {
		Set<ForkJoinSchedule> found = EnumSet.noneOf(ForkJoinSchedule.class);
		try (InputStream content = type.getResourceAsStream("/" + creator.replace('.', '/') + ".class")) {
			// A native image has no class files
			if (content != null) {
				new ClassReader(content).accept(new ClassVisitor(SpringAsmInfo.ASM_VERSION) {

					@Override
					public MethodVisitor visitMethod(int access, String name, String descriptor,
							@Nullable String signature, String @Nullable [] exceptions) {
						return new Uses(task, found);
					}

				}, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
			}
		}
		catch (IOException ex) {
			PrintableLog.of(ForkJoinSchedule.class).debug("The schedule of a task is unknown", ex);
		}
		return (found.size() == 1) ? found.iterator().next() : UNKNOWN;
	}

	/**
	 * Finds each use of a task in one method, by following it from its creation through
	 * local variables. Any use but a direct call of a scheduler is unknown.
	 */
	private static final class Uses extends MethodVisitor {

		/**
		 * The method that a lambda calls, or the name of an anonymous class.
		 */
		private final String task;

		private final Set<ForkJoinSchedule> found;

		private final Set<Integer> variables = new HashSet<>();

		private boolean onStack;

		Uses(String task, Set<ForkJoinSchedule> found) {
			super(SpringAsmInfo.ASM_VERSION);
			this.task = task;
			this.found = found;
		}

		@Override
		public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap, Object... arguments) {
			use(UNKNOWN);
			this.onStack = descriptor.endsWith(RUNNABLE) && arguments.length > 1
					&& arguments[1] instanceof Handle method && method.getName().equals(this.task);
		}

		@Override
		public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
			String parameters = descriptor.substring(0, descriptor.indexOf(')'));
			if (parameters.contains(RUNNABLE) || parameters.contains(OBJECT)) {
				use(switch (name) {
					case "scheduleAtFixedRate", "scheduleWithFixedDelay" -> REPEATING;
					case "schedule" -> ONCE;
					default -> UNKNOWN;
				});
			}
			this.onStack |= name.equals("<init>") && owner.equals(this.task);
		}

		@Override
		public void visitVarInsn(int opcode, int variable) {
			if (opcode == Opcodes.ASTORE && this.onStack) {
				this.variables.add(variable);
				this.onStack = false;
			}
			this.onStack |= opcode == Opcodes.ALOAD && this.variables.contains(variable);
		}

		@Override
		public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
			if (opcode == Opcodes.PUTFIELD || opcode == Opcodes.PUTSTATIC) {
				use(UNKNOWN);
			}
		}

		@Override
		public void visitInsn(int opcode) {
			if (opcode == Opcodes.AASTORE || opcode == Opcodes.ARETURN
					|| (opcode >= Opcodes.POP && opcode <= Opcodes.SWAP)) {
				use(UNKNOWN);
			}
		}

		private void use(ForkJoinSchedule schedule) {
			if (this.onStack) {
				this.found.add(schedule);
			}
			this.onStack = false;
		}

	}

}
