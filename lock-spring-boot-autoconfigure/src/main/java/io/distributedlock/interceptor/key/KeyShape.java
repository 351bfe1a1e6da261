package io.distributedlock.interceptor.key;

import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.util.StringUtils;

/**
 * A key expression as text in one spelling, so that keys can be compared without a call.
 * It is for warnings only.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class KeyShape {

	/**
	 * The text for the bean.
	 */
	public static final String TARGET = "#root.target";

	/**
	 * The suffix for an element of a collection or array.
	 */
	public static final String ELEMENT = "[]";

	private static final Pattern TOKEN = Pattern.compile("'[^']*'|(?:#root\\.)?\\bargs\\[(\\d+)]"
			+ "|(#root\\.method(?:Name)?\\b|(?<![.#\\w])methodName\\b)|#([\\p{L}\\w$]+)|\\??\\.(\\w+)(\\(\\))?|\\.!\\[(\\w+)]");

	private static final Pattern GETTER = Pattern.compile("(?:get|is)(\\p{Lu}.*)");

	private final List<SpelNode> keys;

	private final LockVariables variables;

	KeyShape(SpelNode expression, LockVariables variables) {
		this.keys = (expression instanceof InlineList) ? List.copyOf(KeyCheck.children(expression))
				: List.of(expression);
		this.variables = variables;
	}

	/**
	 * Return the keys of a call.
	 * @param method the locked method
	 * @param arguments a text for each argument
	 * @return a text for each key in the expression
	 */
	public List<String> keys(Method method, List<String> arguments) {
		return this.keys.stream().map((key) -> text(key, method, (variable) -> {
			Integer position = this.variables.positionOf(variable);
			return (position != null) ? arguments.get(position) : "#" + variable;
		})).toList();
	}

	/**
	 * Return the keys with the names of their parameters, and the fixed text in each.
	 * Keys with different fixed texts, such as {@code 'order:' + #id} and {@code #id},
	 * are different locks.
	 * @param method the locked method
	 * @return for each key, its text with a {@code ?} for each value
	 */
	public Map<String, String> fixedTexts(Method method) {
		@Nullable String @Nullable [] names = new DefaultParameterNameDiscoverer().getParameterNames(method);
		UnaryOperator<String> named = (variable) -> {
			Integer position = variable.matches("[pa]\\d+") ? this.variables.positionOf(variable) : null;
			return "#" + ((names != null && position != null) ? names[position] : variable);
		};
		Map<String, String> texts = new LinkedHashMap<>();
		for (SpelNode key : this.keys) {
			texts.put(text(key, method, named), new FixedText(method, Map.of()).of(key));
		}
		return texts;
	}

	private static String text(SpelNode node, Method method, UnaryOperator<String> variables) {
		if (KeyLayout.isConcatenation(node)) {
			return text(node.getChild(0), method, variables) + " + " + text(node.getChild(1), method, variables);
		}
		return spell(node.toStringAST(), method, variables);
	}

	/**
	 * Return an expression in the one spelling.
	 * @param variables returns the text for the name of a variable
	 */
	static String spell(String expression, Method method, UnaryOperator<String> variables) {
		return TOKEN.matcher(expression)
			.replaceAll((token) -> Matcher.quoteReplacement(spellToken(token, method, variables)));
	}

	private static String spellToken(MatchResult token, Method method, UnaryOperator<String> variables) {
		if (token.group(1) != null) {
			return variables.apply("p" + token.group(1));
		}
		if (token.group(2) != null) {
			return literal(method.getName());
		}
		if (token.group(3) != null) {
			return variables.apply(token.group(3));
		}
		if (token.group(4) != null) {
			String name = (token.group(5) != null) ? property(token.group(4)) : token.group(4);
			return name.equals("toString") ? "" : "." + name;
		}
		return (token.group(6) != null) ? ELEMENT + "." + token.group(6) : token.group();
	}

	/**
	 * Return the text for a constant.
	 * @param value the constant
	 * @return the text, which is the same for {@code 7} and {@code "7"}
	 */
	public static String literal(Object value) {
		return "'" + value + "'";
	}

	/**
	 * Return the property that a method without parameters reads.
	 * @param method the name of the method
	 * @return {@code id} for {@code getId} and {@code id}
	 */
	public static String property(String method) {
		Matcher getter = GETTER.matcher(method);
		return getter.matches() ? StringUtils.uncapitalize(getter.group(1)) : method;
	}

}
