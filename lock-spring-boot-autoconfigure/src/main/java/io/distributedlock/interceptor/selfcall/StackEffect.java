package io.distributedlock.interceptor.selfcall;

import org.springframework.asm.Opcodes;

/**
 * What an instruction of the JVM does to the operand stack. A {@code long} or
 * {@code double} takes two slots.
 *
 * @param pops how many slots it takes from the stack
 * @param pushes how many slots it leaves there
 */
record StackEffect(int pops, int pushes) {

	private static final StackEffect UNLISTED = new StackEffect(0, 0);

	/**
	 * Return the effect of an instruction. The table leaves out those that {@link Code}
	 * replaces, those whose effect {@link Frame} works out itself, and the obsolete
	 * {@code JSR} and {@code RET}. They count as having no effect.
	 */
	static StackEffect of(int opcode) {
		return switch (opcode) {
			case Opcodes.NOP, Opcodes.GOTO, Opcodes.RETURN -> new StackEffect(0, 0);
			case Opcodes.ACONST_NULL, Opcodes.FCONST_0, Opcodes.FCONST_1, Opcodes.FCONST_2, Opcodes.ILOAD,
					Opcodes.FLOAD, Opcodes.ALOAD ->
				new StackEffect(0, 1);
			case Opcodes.DCONST_0, Opcodes.DCONST_1, Opcodes.LLOAD, Opcodes.DLOAD -> new StackEffect(0, 2);
			case Opcodes.ISTORE, Opcodes.FSTORE, Opcodes.ASTORE, Opcodes.POP, Opcodes.IFEQ, Opcodes.IFNE, Opcodes.IFLT,
					Opcodes.IFGE, Opcodes.IFGT, Opcodes.IFLE, Opcodes.IFNULL, Opcodes.IFNONNULL, Opcodes.IRETURN,
					Opcodes.FRETURN, Opcodes.ARETURN, Opcodes.ATHROW, Opcodes.MONITORENTER, Opcodes.MONITOREXIT ->
				new StackEffect(1, 0);
			case Opcodes.INEG, Opcodes.FNEG, Opcodes.I2F, Opcodes.F2I, Opcodes.I2B, Opcodes.I2C, Opcodes.I2S,
					Opcodes.NEWARRAY, Opcodes.ANEWARRAY, Opcodes.ARRAYLENGTH, Opcodes.CHECKCAST, Opcodes.INSTANCEOF ->
				new StackEffect(1, 1);
			case Opcodes.I2L, Opcodes.I2D, Opcodes.F2L, Opcodes.F2D -> new StackEffect(1, 2);
			case Opcodes.LSTORE, Opcodes.DSTORE, Opcodes.POP2, Opcodes.IF_ICMPEQ, Opcodes.IF_ICMPNE, Opcodes.IF_ICMPLT,
					Opcodes.IF_ICMPGE, Opcodes.IF_ICMPGT, Opcodes.IF_ICMPLE, Opcodes.IF_ACMPEQ, Opcodes.IF_ACMPNE,
					Opcodes.LRETURN, Opcodes.DRETURN ->
				new StackEffect(2, 0);
			case Opcodes.IALOAD, Opcodes.FALOAD, Opcodes.AALOAD, Opcodes.BALOAD, Opcodes.CALOAD, Opcodes.SALOAD,
					Opcodes.IADD, Opcodes.FADD, Opcodes.ISUB, Opcodes.FSUB, Opcodes.IMUL, Opcodes.FMUL, Opcodes.IDIV,
					Opcodes.FDIV, Opcodes.IREM, Opcodes.FREM, Opcodes.ISHL, Opcodes.ISHR, Opcodes.IUSHR, Opcodes.IAND,
					Opcodes.IOR, Opcodes.IXOR, Opcodes.L2I, Opcodes.L2F, Opcodes.D2I, Opcodes.D2F, Opcodes.FCMPL,
					Opcodes.FCMPG ->
				new StackEffect(2, 1);
			case Opcodes.LALOAD, Opcodes.DALOAD, Opcodes.LNEG, Opcodes.DNEG, Opcodes.L2D, Opcodes.D2L ->
				new StackEffect(2, 2);
			case Opcodes.IASTORE, Opcodes.FASTORE, Opcodes.AASTORE, Opcodes.BASTORE, Opcodes.CASTORE, Opcodes.SASTORE ->
				new StackEffect(3, 0);
			case Opcodes.LSHL, Opcodes.LSHR, Opcodes.LUSHR -> new StackEffect(3, 2);
			case Opcodes.LASTORE, Opcodes.DASTORE -> new StackEffect(4, 0);
			case Opcodes.LCMP, Opcodes.DCMPL, Opcodes.DCMPG -> new StackEffect(4, 1);
			case Opcodes.LADD, Opcodes.DADD, Opcodes.LSUB, Opcodes.DSUB, Opcodes.LMUL, Opcodes.DMUL, Opcodes.LDIV,
					Opcodes.DDIV, Opcodes.LREM, Opcodes.DREM, Opcodes.LAND, Opcodes.LOR, Opcodes.LXOR ->
				new StackEffect(4, 2);
			default -> UNLISTED;
		};
	}

}
