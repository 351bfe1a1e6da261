package io.distributedlock.interceptor.key;

import io.distributedlock.InvalidLockKeyException;

import org.springframework.expression.TypedValue;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.Elvis;
import org.springframework.expression.spel.ast.Indexer;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.InlineMap;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.Projection;
import org.springframework.expression.spel.ast.SpelNodeImpl;
import org.springframework.expression.spel.ast.Ternary;

/**
 * The operator {@code +} of a key expression. The operator of SpEL turns null into
 * "null", and accepts any text of an object. This one checks each part like a whole key,
 * and escapes a colon inside a part that a colon follows.
 * <p>
 * SpEL has no hook for this: it joins texts without asking the
 * {@code OperatorOverloader}. The children of a node cannot be replaced either, so the
 * nodes above a {@code +} are copied.
 */
final class KeyConcatenation extends SpelNodeImpl {

	private final OpPlus replaced;

	private final KeyLayout layout;

	private KeyConcatenation(OpPlus replaced, SpelNodeImpl[] operands, KeyLayout layout) {
		super(replaced.getStartPosition(), replaced.getEndPosition(), operands);
		this.replaced = replaced;
		this.layout = layout;
	}

	/**
	 * Replace each {@code +} whose result may become part of the key. Texts in a
	 * comparison or a selection do not.
	 * @param node an expression
	 * @param layout the parts of the key
	 * @return the same expression, or its replacement
	 */
	static SpelNodeImpl replaceIn(SpelNodeImpl node, KeyLayout layout) {
		SpelNodeImpl[] children = new SpelNodeImpl[node.getChildCount()];
		boolean changed = false;
		for (int i = 0; i < children.length; i++) {
			SpelNodeImpl child = (SpelNodeImpl) node.getChild(i);
			children[i] = replaceIn(child, layout);
			changed = changed || children[i] != child;
		}
		if (node instanceof OpPlus plus && children.length == 2) {
			return new KeyConcatenation(plus, children, layout);
		}
		return changed ? copy(node, children) : node;
	}

	private static SpelNodeImpl copy(SpelNodeImpl node, SpelNodeImpl[] children) {
		int start = node.getStartPosition();
		int end = node.getEndPosition();
		return switch (node) {
			case CompoundExpression _ -> new CompoundExpression(start, end, children);
			case MethodReference method ->
				new MethodReference(method.isNullSafe(), method.getName(), start, end, children);
			case Projection projection -> new Projection(projection.isNullSafe(), start, end, children[0]);
			case Indexer indexer -> new Indexer(indexer.isNullSafe(), start, end, children[0]);
			case Ternary _ -> new Ternary(start, end, children);
			case Elvis _ -> new Elvis(start, end, children);
			case InlineList _ -> new InlineList(start, end, children);
			case InlineMap _ -> new InlineMap(start, end, children);
			default -> node;
		};
	}

	@Override
	public TypedValue getValueInternal(ExpressionState state) {
		TypedValue left = this.children[0].getValueInternal(state);
		TypedValue right = this.children[1].getValueInternal(state);
		if (left.getValue() instanceof String || right.getValue() instanceof String) {
			return new TypedValue(text(0, left, state) + text(1, right, state));
		}
		return new OpPlus(getStartPosition(), getEndPosition(), new Operand(this.children[0], left),
				new Operand(this.children[1], right))
			.getValueInternal(state);
	}

	private String text(int operand, TypedValue value, ExpressionState state) {
		SpelNode part = this.replaced.getChild(operand);
		Object content = value.getValue();
		try {
			return KeyEvaluation.of(state).part(part, content, this.layout.separatorAfter(part));
		}
		catch (InvalidLockKeyException ex) {
			throw (content != null && KeyEvaluation.isListOfKeys(content.getClass())) ? new InvalidLockKeyException(
					ex.getMessage() + " " + KeyEvaluation.adviceForList(part.toStringAST())) : ex;
		}
	}

	@Override
	public String toStringAST() {
		return this.replaced.toStringAST();
	}

	/**
	 * An operand whose value is known.
	 */
	private static final class Operand extends SpelNodeImpl {

		private final SpelNodeImpl node;

		private final TypedValue value;

		Operand(SpelNodeImpl node, TypedValue value) {
			super(node.getStartPosition(), node.getEndPosition());
			this.node = node;
			this.value = value;
		}

		@Override
		public TypedValue getValueInternal(ExpressionState state) {
			return this.value;
		}

		@Override
		public String toStringAST() {
			return this.node.toStringAST();
		}

	}

}
