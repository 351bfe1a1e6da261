package io.distributedlock.interceptor.key;

import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.Elvis;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.Ternary;

/**
 * Recognizes an optional key: an expression that has an empty list as an alternative, as
 * in <code>#id ?: {}</code>. Any other empty list, such as an empty cart, is probably a
 * mistake, and must not let a call run without its locks.
 */
final class OptionalKeys {

	private OptionalKeys() {
	}

	static boolean isOptional(SpelNode key) {
		// The first child is the value or the condition, and the others are alternatives
		return (key instanceof Elvis || key instanceof Ternary) && KeyCheck.children(key)
			.stream()
			.skip(1)
			.anyMatch((alternative) -> isEmptyList(alternative) || isOptional(alternative));
	}

	/**
	 * Return {@code #id} for <code>#id ?: {}</code>, because both give the same lock
	 * whenever there is an id. Any other expression stays as it is.
	 */
	static SpelNode whenPresent(SpelNode key) {
		return (key instanceof Elvis && isEmptyList(key.getChild(1))) ? key.getChild(0) : key;
	}

	private static boolean isEmptyList(SpelNode node) {
		return node instanceof InlineList && node.getChildCount() == 0;
	}

}
