package io.distributedlock.interceptor.key;

import java.lang.reflect.Method;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.Literal;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.Projection;
import org.springframework.expression.spel.ast.Ternary;
import org.springframework.expression.spel.ast.TypeReference;

/**
 * Finds the text that all keys of an expression share, with a {@code ?} for each value.
 * That is {@code order:?} for {@code 'order:' + #id}, and for the same key written with
 * {@code concat} or {@code format}. It is for checks only, and never decides which lock
 * is taken.
 */
final class FixedText {

	static final String VALUE = "?";

	/**
	 * A placeholder of {@code String.format} or {@code MessageFormat}.
	 */
	static final Pattern PLACEHOLDER = Pattern.compile("%[-#+ ,(<\\d$.]*[tT]?[a-zA-Z]|\\{\\d+}");

	private final Method method;

	/**
	 * Whether a bare name is a property of an element, as it is in a projection.
	 */
	private final boolean inProjection;

	/**
	 * The texts of the nodes that read a constant, as far as they are known.
	 */
	private final Map<SpelNode, String> constants;

	FixedText(Method method, Map<SpelNode, String> constants) {
		this(method, constants, false);
	}

	private FixedText(Method method, Map<SpelNode, String> constants, boolean inProjection) {
		this.constants = constants;
		this.method = method;
		this.inProjection = inProjection;
	}

	String of(SpelNode node) {
		if (KeyLayout.isConcatenation(node)) {
			return of(node.getChild(0)) + of(node.getChild(1));
		}
		if (node instanceof Literal literal) {
			return String.valueOf(literal.getLiteralValue().getValue());
		}
		if (node instanceof Ternary) {
			List<String> branches = List.of(of(node.getChild(1)), of(node.getChild(2)));
			return branches.contains(VALUE) ? VALUE : branches.stream().distinct().collect(Collectors.joining("|"));
		}
		return (node instanceof CompoundExpression)
				? this.constants.getOrDefault(node, ofSteps(List.copyOf(KeyCheck.children(node))))
				: ofOther(List.of(node));
	}

	/**
	 * Return the text of a chain such as {@code 'order:'.concat(#id).toLowerCase()}.
	 */
	private String ofSteps(List<SpelNode> steps) {
		SpelNode last = steps.getLast();
		List<SpelNode> before = steps.subList(0, steps.size() - 1);
		if (before.isEmpty()) {
			return of(last);
		}
		if (last instanceof Projection) {
			return new FixedText(this.method, this.constants, true).of(last.getChild(0));
		}
		if (!(last instanceof MethodReference call)) {
			return ofOther(steps);
		}
		List<String> arguments = KeyCheck.children(call).stream().map(this::of).toList();
		if (before.getLast() instanceof TypeReference && !arguments.isEmpty()) {
			List<String> rest = arguments.subList(1, arguments.size());
			return switch (call.getName()) {
				case "format" -> fill(arguments.get(0), rest);
				case "join" -> String.join(arguments.get(0), rest);
				default -> ofOther(steps);
			};
		}
		return switch (call.getName()) {
			case "concat" -> ofSteps(before) + String.join("", arguments);
			case "formatted" -> fill(ofSteps(before), arguments);
			case "toString", "toLowerCase", "toUpperCase", "trim", "strip" -> ofSteps(before);
			default -> ofOther(steps);
		};
	}

	private static String fill(String format, List<String> arguments) {
		Iterator<String> next = arguments.iterator();
		return PLACEHOLDER.matcher(format)
			.replaceAll((placeholder) -> Matcher.quoteReplacement(next.hasNext() ? next.next() : VALUE));
	}

	/**
	 * Return the text of steps that join nothing. They are a value if they depend on the
	 * call or on a bean, and otherwise a constant, which its expression stands for.
	 */
	private String ofOther(List<SpelNode> steps) {
		String expression = steps.stream().map(SpelNode::toStringAST).collect(Collectors.joining("."));
		String text = KeyShape.spell(expression.replace(".[", "["), this.method,
				(variable) -> variable.equals("root") ? "root" : "#");
		if (text.contains("targetClass")) {
			return this.method.getDeclaringClass().getName();
		}
		boolean varies = text.contains("#") || text.contains("@") || text.contains("root.target")
				|| (this.inProjection && !(steps.get(0) instanceof TypeReference));
		return varies ? VALUE : text;
	}

}
