package io.distributedlock.interceptor.selfcall;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.interceptor.selfcall.Call.Member;
import org.jspecify.annotations.Nullable;

import org.springframework.asm.Handle;
import org.springframework.asm.Label;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;

/**
 * The instructions of one method.
 */
final class Code extends MethodVisitor {

	private static final int LABEL = -1;

	private static final int MAX_PASSES = 50;

	private final Member member;

	private final int access;

	private final @Nullable String file;

	private final List<Instruction> instructions = new ArrayList<>();

	private final List<TryBlock> tryBlocks = new ArrayList<>();

	private int line = -1;

	private int locals;

	Code(Member member, int access, @Nullable String file) {
		super(SpringAsmInfo.ASM_VERSION);
		this.member = member;
		this.access = access;
		this.file = file;
	}

	Member member() {
		return this.member;
	}

	boolean is(int flags) {
		return (this.access & flags) != 0;
	}

	int size() {
		return this.instructions.size();
	}

	StackTraceElement place(int line) {
		return new StackTraceElement(this.member.owner().replace('/', '.'), this.member.name(), this.file, line);
	}

	/**
	 * Find the calls that this method makes. It goes through the instructions again while
	 * a jump backwards changes what is known.
	 * @param arguments the receiver, if there is one, and the arguments
	 * @param classes knows the nested classes that the method creates
	 * @return the calls
	 */
	List<Call> calls(List<Value> arguments, ClassFiles classes) {
		Map<Label, Frame> frames = new HashMap<>();
		for (int i = 0; i < MAX_PASSES; i++) {
			List<Call> calls = new ArrayList<>();
			Frame first = new Frame(this.member, is(Opcodes.ACC_STATIC), arguments, this.locals, classes);
			if (!pass(first, frames, calls)) {
				return calls;
			}
		}
		throw new IllegalStateException("%s has too many loops".formatted(this.member));
	}

	private boolean pass(Frame first, Map<Label, Frame> frames, List<Call> calls) {
		Set<Label> passed = new HashSet<>();
		List<TryBlock> open = new ArrayList<>();
		boolean again = false;
		Frame frame = first;
		for (Instruction instruction : this.instructions) {
			int opcode = instruction.opcode();
			if (opcode == LABEL) {
				Label label = instruction.targets().get(0);
				if (frame != null) {
					flow(frame, label, frames);
				}
				frame = frames.containsKey(label) ? frames.get(label).copy() : null;
				passed.add(label);
				for (TryBlock block : this.tryBlocks) {
					if (block.start() == label) {
						open.add(block);
					}
					if (block.end() == label) {
						open.remove(block);
					}
				}
			}
			else if (frame != null) {
				for (TryBlock block : open) {
					again |= flow(frame.caught(), block.handler(), frames) && passed.contains(block.handler());
				}
				frame.execute(instruction, calls);
				for (Label target : instruction.targets()) {
					again |= flow(frame, target, frames) && passed.contains(target);
				}
				if ((opcode >= Opcodes.GOTO && opcode <= Opcodes.RETURN) || opcode == Opcodes.ATHROW) {
					frame = null;
				}
			}
		}
		return again;
	}

	private static boolean flow(Frame frame, Label target, Map<Label, Frame> frames) {
		Frame known = frames.get(target);
		if (known == null) {
			frames.put(target, frame.copy());
			return true;
		}
		return known.merge(frame);
	}

	private void add(int opcode, Object operand, Label... targets) {
		this.instructions.add(new Instruction(opcode, operand, List.of(targets), this.line));
	}

	@Override
	public void visitInsn(int opcode) {
		if (opcode >= Opcodes.ICONST_M1 && opcode <= Opcodes.ICONST_5) {
			visitLdcInsn(opcode - Opcodes.ICONST_0);
		}
		else if (opcode == Opcodes.LCONST_0 || opcode == Opcodes.LCONST_1) {
			visitLdcInsn((long) opcode - Opcodes.LCONST_0);
		}
		else {
			add(opcode, Member.NONE);
		}
	}

	@Override
	public void visitIntInsn(int opcode, int operand) {
		add((opcode != Opcodes.NEWARRAY) ? Opcodes.LDC : opcode, operand);
	}

	@Override
	public void visitLdcInsn(Object value) {
		add(Opcodes.LDC, value);
	}

	@Override
	public void visitVarInsn(int opcode, int index) {
		add(opcode, index);
	}

	@Override
	public void visitIincInsn(int index, int increment) {
		add(Opcodes.IINC, index);
	}

	@Override
	public void visitTypeInsn(int opcode, String type) {
		add(opcode, size());
	}

	@Override
	public void visitMultiANewArrayInsn(String descriptor, int dimensions) {
		add(Opcodes.MULTIANEWARRAY, dimensions);
	}

	@Override
	public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
		add(opcode, new Member(owner, name, descriptor));
	}

	@Override
	public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
		add(opcode, new Member(owner, name, descriptor));
	}

	@Override
	public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap, Object... arguments) {
		boolean lambda = bootstrap.getOwner().equals("java/lang/invoke/LambdaMetafactory");
		add(Opcodes.INVOKEDYNAMIC, new Dynamic(descriptor, lambda ? (Handle) arguments[1] : null));
	}

	@Override
	public void visitJumpInsn(int opcode, Label label) {
		add(opcode, Member.NONE, label);
	}

	@Override
	public void visitTableSwitchInsn(int min, int max, Label otherwise, Label... labels) {
		add(Opcodes.IFEQ, Member.NONE, labels);
		add(Opcodes.GOTO, Member.NONE, otherwise);
	}

	@Override
	public void visitLookupSwitchInsn(Label otherwise, int[] keys, Label[] labels) {
		visitTableSwitchInsn(0, 0, otherwise, labels);
	}

	@Override
	public void visitLabel(Label label) {
		add(LABEL, Member.NONE, label);
	}

	@Override
	public void visitTryCatchBlock(Label start, Label end, Label handler, @Nullable String type) {
		this.tryBlocks.add(new TryBlock(start, end, handler));
	}

	@Override
	public void visitLineNumber(int line, Label start) {
		this.line = line;
	}

	@Override
	public void visitMaxs(int maxStack, int maxLocals) {
		this.locals = maxLocals;
	}

	record Instruction(int opcode, Object operand, List<Label> targets, int line) {
	}

	record Dynamic(String descriptor, @Nullable Handle lambda) {
	}

	private record TryBlock(Label start, Label end, Label handler) {
	}

}
