package io.distributedlock.interceptor.selfcall;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

import io.distributedlock.interceptor.key.KeyShape;
import io.distributedlock.interceptor.selfcall.Call.Member;
import io.distributedlock.interceptor.selfcall.Code.Dynamic;
import io.distributedlock.interceptor.selfcall.Code.Instruction;

import org.springframework.asm.ConstantDynamic;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;

/**
 * The variables and the operand stack at one point of a method. As in the JVM, a
 * {@code long} or {@code double} takes two slots.
 */
final class Frame {

	/**
	 * The methods of the JDK and Kotlin whose result is the same key as their first
	 * argument or receiver, or has the same elements.
	 */
	private static final Set<String> KEEP_THE_KEY = Set.of("valueOf", "toString", "intValue", "longValue", "boxInt",
			"boxLong", "requireNonNull", "iterator", "stream", "parallelStream", "filter", "sorted", "distinct");

	private static final Pattern COROUTINE_VARIABLE = Pattern.compile("[A-Z]\\$\\d+");

	private final List<Value> locals;

	private final List<Value> stack;

	private final ClassFiles classes;

	private Set<Value> acquired;

	Frame(Member method, boolean isStatic, List<Value> arguments, int locals, ClassFiles classes) {
		this(new ArrayList<>(), new ArrayList<>(), Set.of(), classes);
		List<Type> types = types(method.descriptor(), !isStatic);
		for (int i = 0; i < types.size(); i++) {
			Value argument = (i < arguments.size()) ? arguments.get(i) : ValueConstants.UNKNOWN;
			this.locals.addAll(Collections.nCopies(types.get(i).getSize(), argument));
		}
		this.locals.addAll(Collections.nCopies(locals - this.locals.size(), ValueConstants.UNKNOWN));
	}

	private Frame(List<Value> locals, List<Value> stack, Set<Value> acquired, ClassFiles classes) {
		this.locals = new ArrayList<>(locals);
		this.stack = new ArrayList<>(stack);
		this.acquired = acquired;
		this.classes = classes;
	}

	Frame copy() {
		return new Frame(this.locals, this.stack, this.acquired, this.classes);
	}

	/**
	 * Return the frame of a handler that catches an exception here.
	 * @return the frame
	 */
	Frame caught() {
		return new Frame(this.locals, List.of(ValueConstants.UNKNOWN), this.acquired, this.classes);
	}

	/**
	 * Keep only what is also true on another path to this point.
	 * @param other the frame of that path
	 * @return whether this frame has changed
	 */
	boolean merge(Frame other) {
		boolean changed = merge(this.locals, other.locals);
		changed |= merge(this.stack, other.stack);
		if (!other.acquired.containsAll(this.acquired)) {
			this.acquired = new HashSet<>(this.acquired);
			this.acquired.retainAll(other.acquired);
			return true;
		}
		return changed;
	}

	private static boolean merge(List<Value> values, List<Value> others) {
		boolean changed = false;
		for (int i = 0; i < values.size(); i++) {
			Value value = values.get(i);
			Value other = others.get(i);
			if (!value.equals(other) && !value.equals(ValueConstants.UNKNOWN)
					&& !other.equals(ValueConstants.RESTORED)) {
				values.set(i, value.equals(ValueConstants.RESTORED) ? other : ValueConstants.UNKNOWN);
				changed = true;
			}
		}
		return changed;
	}

	void execute(Instruction instruction, List<Call> calls) {
		int opcode = instruction.opcode();
		Object operand = instruction.operand();
		switch (opcode) {
			case Opcodes.LDC -> constant(operand);
			case Opcodes.ILOAD, Opcodes.LLOAD, Opcodes.FLOAD, Opcodes.DLOAD, Opcodes.ALOAD ->
				push(this.locals.get((int) operand), StackEffect.of(opcode).pushes());
			case Opcodes.ISTORE, Opcodes.LSTORE, Opcodes.FSTORE, Opcodes.DSTORE, Opcodes.ASTORE ->
				this.locals.set((int) operand, pop(StackEffect.of(opcode).pops()));
			case Opcodes.IINC -> this.locals.set((int) operand, ValueConstants.UNKNOWN);
			case Opcodes.IALOAD, Opcodes.LALOAD, Opcodes.AALOAD ->
				push(pop(2).element(), StackEffect.of(opcode).pushes());
			case Opcodes.CHECKCAST, Opcodes.I2L -> push(pop(1), StackEffect.of(opcode).pushes());
			case Opcodes.DUP, Opcodes.DUP_X1, Opcodes.DUP_X2 -> duplicate(1, opcode - Opcodes.DUP);
			case Opcodes.DUP2, Opcodes.DUP2_X1, Opcodes.DUP2_X2 -> duplicate(2, opcode - Opcodes.DUP2);
			case Opcodes.SWAP -> Collections.swap(this.stack, this.stack.size() - 1, this.stack.size() - 2);
			case Opcodes.NEW -> push(new Value.Mark(operand), 1);
			case Opcodes.MULTIANEWARRAY -> {
				pop((int) operand);
				push(ValueConstants.UNKNOWN, 1);
			}
			case Opcodes.ARETURN -> calls.add(call(instruction, Member.NONE, List.of(pop(1))));
			case Opcodes.GETSTATIC, Opcodes.PUTSTATIC, Opcodes.GETFIELD, Opcodes.PUTFIELD ->
				access(instruction, (Member) operand, calls);
			case Opcodes.INVOKEVIRTUAL, Opcodes.INVOKESPECIAL, Opcodes.INVOKESTATIC, Opcodes.INVOKEINTERFACE ->
				invoke(instruction, (Member) operand, calls);
			case Opcodes.INVOKEDYNAMIC -> link(instruction, (Dynamic) operand, calls);
			default -> {
				pop(StackEffect.of(opcode).pops());
				push(ValueConstants.UNKNOWN, StackEffect.of(opcode).pushes());
			}
		}
	}

	private void constant(Object value) {
		boolean wide = value instanceof Long || value instanceof Double
				|| (value instanceof ConstantDynamic dynamic && dynamic.getSize() == 2);
		push(new Value.Term(KeyShape.literal(value)), wide ? 2 : 1);
	}

	private void access(Instruction instruction, Member field, List<Call> calls) {
		int size = Type.getType(field.descriptor()).getSize();
		boolean ofCoroutine = field.name().indexOf('$') == 1 && COROUTINE_VARIABLE.matcher(field.name()).matches();
		if (instruction.opcode() == Opcodes.GETSTATIC) {
			push(ValueConstants.UNKNOWN, size);
		}
		else if (instruction.opcode() == Opcodes.GETFIELD) {
			Value value = pop(1).property(field.name());
			push(ofCoroutine ? ValueConstants.RESTORED : value, size);
		}
		else {
			Value value = pop(size);
			Value object = (instruction.opcode() == Opcodes.PUTFIELD) ? pop(1) : ValueConstants.UNKNOWN;
			if (!ofCoroutine) {
				calls.add(call(instruction, field, List.of(object, value)));
			}
		}
	}

	private void link(Instruction instruction, Dynamic dynamic, List<Call> calls) {
		List<Value> captured = pop(types(dynamic.descriptor(), false));
		Value result = ValueConstants.UNKNOWN;
		if (dynamic.lambda() != null) {
			result = new Value.Lambda(dynamic.lambda(), captured);
			calls.add(call(instruction, Member.NONE, List.of(result)));
		}
		push(result, Type.getReturnType(dynamic.descriptor()).getSize());
	}

	private void invoke(Instruction instruction, Member method, List<Call> calls) {
		List<Value> arguments = pop(types(method.descriptor(), instruction.opcode() != Opcodes.INVOKESTATIC));
		if (method.isConstructor() && arguments.get(0) instanceof Value.Mark mark && mark.id() instanceof Integer) {
			Value created = this.classes.construct(method, arguments);
			Collections.replaceAll(this.stack, mark, created);
			Collections.replaceAll(this.locals, mark, created);
			if (created.isCallback()) {
				calls.add(new Call(Opcodes.NEW, Member.NONE, List.of(created), this.acquired, instruction.line()));
				return;
			}
		}
		calls.add(call(instruction, method, arguments));
		if (method.isOfLockOperations() && arguments.size() > 1
				&& method.name().matches("(acquire|tryAcquire|asLock).*")) {
			this.acquired = new HashSet<>(this.acquired);
			this.acquired.add(arguments.get(1));
		}
		else if (method.owner().startsWith("io/distributedlock/LockLease") && method.name().matches("close|release")
				&& this.acquired.size() == 1) {
			// A release counts only if one lease is held. With several, it is not known
			// which of them ends.
			this.acquired = Set.of();
		}
		push(arguments.isEmpty() ? ValueConstants.UNKNOWN : result(instruction.opcode(), method, arguments),
				Type.getReturnType(method.descriptor()).getSize());
	}

	private static Value result(int opcode, Member method, List<Value> arguments) {
		Value first = arguments.get(0);
		String name = method.name();
		if (method.owner().equals("io/distributedlock/LockSpec")) {
			if (name.equals("withFenced") && first instanceof Value.Spec spec) {
				return new Value.Spec(spec.name(), true);
			}
			return (opcode != Opcodes.INVOKESTATIC) ? first : spec(name, first);
		}
		if (method.owner().startsWith("java/") || method.owner().startsWith("kotlin/")) {
			if (KEEP_THE_KEY.contains(name)) {
				return first;
			}
			if (name.equals("next") || (name.equals("get") && method.descriptor().startsWith("(I)"))) {
				return first.element();
			}
		}
		if (opcode == Opcodes.INVOKESTATIC || arguments.size() > 1) {
			return ValueConstants.UNKNOWN;
		}
		return name.equals("toString") ? first : first.property(KeyShape.property(name));
	}

	private static Value spec(String factory, Value first) {
		if (factory.equals("ofKey")) {
			return new Value.Spec("", false);
		}
		return first.text().matches("'[\\w.-]+'") ? new Value.Spec(first.text().replace("'", ""), false)
				: ValueConstants.UNKNOWN;
	}

	private Call call(Instruction instruction, Member member, List<Value> arguments) {
		return new Call(instruction.opcode(), member, arguments, this.acquired, instruction.line());
	}

	private static List<Type> types(String descriptor, boolean withReceiver) {
		List<Type> types = new ArrayList<>(List.of(Type.getArgumentTypes(descriptor)));
		if (withReceiver) {
			types.add(0, Type.getObjectType("java/lang/Object"));
		}
		return types;
	}

	private void duplicate(int size, int below) {
		int top = this.stack.size();
		this.stack.addAll(top - size - below, List.copyOf(this.stack.subList(top - size, top)));
	}

	private void push(Value value, int size) {
		for (int i = 0; i < size; i++) {
			this.stack.add(value);
		}
	}

	/**
	 * Take slots from the stack, and return the lowest.
	 */
	private Value pop(int size) {
		Value value = ValueConstants.UNKNOWN;
		for (int i = 0; i < size; i++) {
			value = this.stack.removeLast();
		}
		return value;
	}

	private List<Value> pop(List<Type> types) {
		List<Value> values = new ArrayList<>();
		for (Type type : types.reversed()) {
			values.addFirst(pop(type.getSize()));
		}
		return values;
	}

}
