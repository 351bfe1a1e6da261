package io.distributedlock.interceptor.selfcall;

import java.util.List;
import java.util.Set;

import org.springframework.asm.Opcodes;

/**
 * A call in a method, or another instruction that creates or gives away a callback.
 *
 * @param opcode the instruction
 * @param member the method that is called
 * @param arguments the receiver, if there is one, and the arguments
 * @param acquired the locks that the method has taken from {@code LockOperations} before
 * @param line the line in the source, or -1
 */
record Call(int opcode, Member member, List<Value> arguments, Set<Value> acquired, int line) {

	boolean isInvocation() {
		return this.opcode >= Opcodes.INVOKEVIRTUAL && this.opcode <= Opcodes.INVOKEINTERFACE;
	}

	Value receiver() {
		return (isInvocation() && this.opcode != Opcodes.INVOKESTATIC) ? this.arguments.get(0) : ValueConstants.UNKNOWN;
	}

	/**
	 * A method or field, as the byte code names it.
	 *
	 * @param owner the internal name of its class
	 * @param name its name
	 * @param descriptor its types
	 */
	record Member(String owner, String name, String descriptor) {

		static final Member NONE = new Member("", "", "");

		boolean isConstructor() {
			return this.name.equals("<init>");
		}

		boolean isOfLockOperations() {
			return this.owner.startsWith("io/distributedlock/")
					&& (this.owner.endsWith("LockOperations") || this.owner.endsWith("LockTemplate"));
		}

	}

}
