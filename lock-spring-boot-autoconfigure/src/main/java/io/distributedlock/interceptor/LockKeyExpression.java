package io.distributedlock.interceptor;

import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.regex.Pattern;

import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.InvalidLockKeyException;
import io.distributedlock.LockException;
import io.distributedlock.LockSpec;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.core.ResolvableType;
import org.springframework.expression.EvaluationContext;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.SpelParserConfiguration;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.Literal;
import org.springframework.expression.spel.ast.SpelNodeImpl;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;

/**
 * Computes the keys of a call from the {@code key} of one annotation:
 * <ol>
 * <li>The SpEL expression is evaluated. Its {@code +} is a {@link KeyConcatenation},
 * which escapes separators.
 * <li>A collection or array stands for one key per element, any other value for one key.
 * <li>Each value is converted to a text.
 * <li>{@link LockSpec#withKey} puts the name of the lock before it: {@code order::42}.
 * </ol>
 * A key must be the same on every JVM, and different calls must not share it by accident.
 * So null and blank values are refused, and so are objects without a {@code toString()}
 * of their own.
 */
final class LockKeyExpression {

	/**
	 * The default configuration, obtained indirectly: Spring 7.1 deprecates all its
	 * constructors, and 7.0.0 has no replacement for them.
	 */
	private static final SpelParserConfiguration CONFIGURATION = new ExpressionState(new StandardEvaluationContext())
		.getConfiguration();

	/**
	 * Variables of SpEL, even if a parameter has the same name.
	 */
	private static final Set<String> RESERVED = Set.of("root", "this");

	/**
	 * What {@link Object#toString()} returns for an array or, if the first group is the
	 * name of a class, for an object. May be anywhere in the text of a record.
	 */
	private static final Pattern IDENTITY = Pattern
		.compile("(?:\\[[A-Z]|\\[L[^;@]++;|(?<![\\w$.])([\\w$.]++))@[0-9a-f]{1,8}(?![\\w.-])");

	private final String location;

	private final String description;

	private final SpelNodeImpl node;

	private final LockVariables variables;

	private final EvaluationContext sharedContext;

	/**
	 * The position of the argument if the expression is just an argument, or else null.
	 */
	private final @Nullable Integer argument;

	/**
	 * Parse an expression, and check it as far as possible without a call.
	 * @param location the location of the annotation
	 * @param text the expression
	 * @param variables the variables it may use
	 * @param named whether the lock also has a name
	 * @param parser the SpEL parser
	 * @param sharedContext the context that all calls share
	 * @throws InvalidLockDefinitionException if it can never yield a key
	 */
	LockKeyExpression(String location, String text, LockVariables variables, boolean named, SpelExpressionParser parser,
			EvaluationContext sharedContext) {
		SpelNodeImpl parsed = parse(location, text, parser);
		KeyCheck check = new KeyCheck(location, text, variables);
		check.check(parsed, named);
		this.location = location;
		this.description = "The key '%s' of @DistributedLock on %s".formatted(text, location);
		this.variables = variables;
		this.sharedContext = sharedContext;
		this.argument = argument(parsed, variables);
		this.node = KeyConcatenation.replaceIn(parsed, this, check.separators());
	}

	private static SpelNodeImpl parse(String location, String text, SpelExpressionParser parser) {
		if (text.contains("#{") || text.contains("${")) {
			throw new InvalidLockDefinitionException(location, "Its key '%s' is a template.".formatted(text),
					"Write plain SpEL without '#{' and '${', such as key = \"#orderId\".", null);
		}
		try {
			return (SpelNodeImpl) parser.parseRaw(text).getAST();
		}
		catch (RuntimeException ex) {
			throw new InvalidLockDefinitionException(location,
					"Its key '%s' is not a SpEL expression: %s.".formatted(text, ex.getMessage()),
					"Write a SpEL expression, such as key = \"#orderId\", or put text into single quotes.", ex);
		}
	}

	/**
	 * Compute the keys of a call.
	 * @param invocation the call
	 * @param spec the name and the settings of the lock
	 * @return one specification per key, at least one
	 * @throws InvalidLockKeyException if there is no usable key
	 */
	List<LockSpec> evaluate(MethodInvocation invocation, LockSpec spec) {
		try {
			Object value = unwrap(valueOf(invocation));
			if (value instanceof Collection || (value != null && value.getClass().isArray())) {
				return toTexts(value).stream().map((key) -> withKey(spec, key)).toList();
			}
			return List.of(withKey(spec, toText("", value)));
		}
		catch (InvalidLockKeyException ex) {
			throw ex;
		}
		catch (RuntimeException ex) {
			String reason = (ex.getMessage() != null) ? ex.getMessage() : ex.toString();
			throw new InvalidLockKeyException("%s could not be evaluated: %s. Check the expression and the arguments."
				.formatted(this.description, reason), isPrintable(ex) ? ex : null);
		}
	}

	private @Nullable Object valueOf(MethodInvocation invocation) {
		if (this.argument != null) {
			// Most keys are just an argument, which needs no SpEL
			return invocation.getArguments()[this.argument];
		}
		EvaluationContext context = new LockEvaluationContext(this.sharedContext, new LockExpressionRoot(invocation),
				this.variables);
		return this.node.getValueInternal(new ExpressionState(context, CONFIGURATION)).getValue();
	}

	private static @Nullable Object unwrap(@Nullable Object value) {
		if (value instanceof Optional<?> optional) {
			return optional.orElse(null);
		}
		if (value instanceof OptionalInt optional) {
			return optional.isPresent() ? optional.getAsInt() : null;
		}
		if (value instanceof OptionalLong optional) {
			return optional.isPresent() ? optional.getAsLong() : null;
		}
		if (value instanceof OptionalDouble optional) {
			return optional.isPresent() ? optional.getAsDouble() : null;
		}
		return value;
	}

	private Set<String> toTexts(Object several) {
		if (several instanceof byte[] || several instanceof char[]) {
			throw invalid("", "is a " + several.getClass().getSimpleName() + ", which is neither a text nor a "
					+ "list of keys. Convert it to a text first.");
		}
		Collection<?> values = (several instanceof Collection<?> collection) ? collection
				: Arrays.asList(ObjectUtils.toObjectArray(several));
		if (values.isEmpty()) {
			throw invalid("",
					"is empty. A call without any key would not be locked: pass at least one, or do not call.");
		}
		Set<String> keys = new LinkedHashSet<>();
		int index = 0;
		for (Object value : values) {
			keys.add(toText(", element " + index++ + ",", value));
		}
		return keys;
	}

	/**
	 * Return the text of a part of a key.
	 * @param part the expression of the value
	 * @param value the value
	 * @return the text
	 * @throws InvalidLockKeyException if it has none
	 */
	String partToText(SpelNode part, @Nullable Object value) {
		if (value instanceof String string) {
			return string;
		}
		return toText(", part " + part.toStringAST() + ",", value);
	}

	private String toText(String part, @Nullable Object value) {
		Object unwrapped = unwrap(value);
		if (unwrapped == null) {
			throw invalid(part, "is null. All calls without a value would share one lock: pass a value.");
		}
		if (unwrapped instanceof Map || unwrapped instanceof Collection || unwrapped.getClass().isArray()) {
			throw invalid(part, "is a %s, which has no text that could be a key. Use the values that identify the "
				.formatted(unwrapped.getClass().getName()) + "protected data.");
		}
		String result = toText(unwrapped);
		if (result == null || result.isBlank()) {
			throw invalid(part, "is blank. All calls without a value would share one lock: pass a value.");
		}
		if (isIdentity(result, unwrapped)) {
			throw invalid(part,
					("is a %s, whose text differs from JVM to JVM: instances would not exclude each other. "
							+ "Use the property that identifies it, or override toString().")
						.formatted(unwrapped.getClass().getName()));
		}
		return result;
	}

	/**
	 * Return the text of a value. The text depends neither on the time zone nor on the
	 * {@code toString()} of an enum.
	 */
	@SuppressWarnings("JavaUtilDate")
	private static @Nullable String toText(Object value) {
		if (value instanceof Enum<?> constant) {
			return constant.name();
		}
		if (value instanceof Date date) {
			return Instant.ofEpochMilli(date.getTime()).toString();
		}
		return value.toString();
	}

	/**
	 * Return whether a text comes from {@link Object#toString()}, even that of a subclass
	 * that a proxy library has generated, or contains such a text of another object.
	 */
	private static boolean isIdentity(String text, Object value) {
		int at = text.indexOf('@');
		if (at <= 0 || value instanceof String) {
			return false;
		}
		for (Class<?> type = value.getClass(); type != null; type = type.getSuperclass()) {
			String name = type.getName();
			if (at == name.length() && text.startsWith(name)) {
				return true;
			}
		}
		ClassLoader classLoader = value.getClass().getClassLoader();
		return IDENTITY.matcher(text)
			.results()
			.map((identity) -> identity.group(1))
			.anyMatch((type) -> type == null || ClassUtils.isPresent(type, classLoader));
	}

	/**
	 * Put the name of the lock before a key.
	 * @param spec the name and the settings of the lock
	 * @param key the key
	 * @return the specification for that key
	 * @throws InvalidLockKeyException if the key is too long
	 */
	LockSpec withKey(LockSpec spec, String key) {
		try {
			return spec.withKey(key);
		}
		catch (InvalidLockKeyException ex) {
			throw new InvalidLockKeyException(
					"Invalid key of @DistributedLock on %s: %s".formatted(this.location, ex.getMessage()), ex);
		}
	}

	/**
	 * Return the key if it does not depend on the call.
	 * @return the key, or null if the expression is not a literal
	 * @throws InvalidLockKeyException if the literal is not a valid key
	 */
	@Nullable String constant() {
		return (this.node instanceof Literal literal) ? toText("", literal.getLiteralValue().getValue()) : null;
	}

	/**
	 * Return whether the expression may yield several keys, because it is a list, or a
	 * parameter that is a collection or array.
	 * @return false if it yields one key, or if that is unknown before the call
	 */
	boolean isForSeveral() {
		if (this.node instanceof VariableReference variable) {
			ResolvableType type = this.variables.typeOf(nameOf(variable));
			return type != null && (type.isArray() || Collection.class.isAssignableFrom(type.resolve(Object.class)));
		}
		return this.node instanceof InlineList && this.node.getChildCount() > 1;
	}

	private static @Nullable Integer argument(SpelNode node, LockVariables variables) {
		if (node instanceof VariableReference variable && !RESERVED.contains(nameOf(variable))) {
			return variables.positionOf(nameOf(variable));
		}
		return null;
	}

	private static String nameOf(VariableReference variable) {
		return variable.toStringAST().substring(1);
	}

	/**
	 * Return whether an error is safe to log. Its message may contain the value of an
	 * argument, and this value may look like another line of the log.
	 */
	private static boolean isPrintable(Throwable failure) {
		for (Throwable each = failure; each != null; each = each.getCause()) {
			String message = String.valueOf(each.getMessage());
			if (!LockException.printable(message).equals(message)) {
				return false;
			}
		}
		return true;
	}

	private InvalidLockKeyException invalid(String part, String problem) {
		return new InvalidLockKeyException(this.description + part + " " + problem);
	}

}
