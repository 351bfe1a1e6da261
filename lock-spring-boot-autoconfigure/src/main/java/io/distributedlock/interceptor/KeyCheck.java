package io.distributedlock.interceptor;

import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

import io.distributedlock.InvalidLockDefinitionException;
import org.jspecify.annotations.Nullable;

import org.springframework.core.ResolvableType;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.Assign;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.ConstructorReference;
import org.springframework.expression.spel.ast.Elvis;
import org.springframework.expression.spel.ast.FunctionReference;
import org.springframework.expression.spel.ast.Indexer;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.InlineMap;
import org.springframework.expression.spel.ast.Literal;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.OpDec;
import org.springframework.expression.spel.ast.OpInc;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.Operator;
import org.springframework.expression.spel.ast.Projection;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.Selection;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.Ternary;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.support.ReflectivePropertyAccessor;
import org.springframework.util.ClassUtils;

/**
 * Checks a key expression before the first call: its variables, its properties and
 * methods as far as the types are known, and the separators between parts that {@code +}
 * joins.
 */
final class KeyCheck {

	private static final ResolvableType CALL = ResolvableType.forClass(LockExpressionRoot.class);

	private static final ResolvableType UNKNOWN = ResolvableType.NONE;

	private static final Members MEMBERS = new Members();

	private final String location;

	private final String text;

	private final LockVariables variables;

	private final Set<Class<?>> usedTypes = new LinkedHashSet<>();

	private final Map<SpelNode, Character> separators = new HashMap<>();

	KeyCheck(String location, String text, LockVariables variables) {
		this.location = location;
		this.text = text;
		this.variables = variables;
	}

	/**
	 * Check an expression.
	 * @param node the whole expression
	 * @param named whether the lock also has a name
	 * @throws InvalidLockDefinitionException if it can never yield a key, or different
	 * values could make the same key
	 */
	void check(SpelNode node, boolean named) {
		typeOf(node, CALL);
		checkText(node, named);
	}

	/**
	 * Return the types whose properties and methods the expression uses, as far as they
	 * are known.
	 * @return the types
	 */
	Set<Class<?>> usedTypes() {
		return this.usedTypes;
	}

	/**
	 * Return the separators that end parts of the key.
	 * @return the first character after each part that another part follows
	 */
	Map<SpelNode, Character> separators() {
		return this.separators;
	}

	/**
	 * Determine the type of an expression, and check all its parts.
	 * @param node the expression
	 * @param scope the type to which properties and methods without an object belong
	 * @return the type, or {@link #UNKNOWN}
	 */
	private ResolvableType typeOf(SpelNode node, ResolvableType scope) {
		if (node instanceof VariableReference) {
			return variable(node.toStringAST().substring(1), scope);
		}
		if (node instanceof CompoundExpression) {
			ResolvableType type = typeOf(node.getChild(0), scope);
			for (int i = 1; i < node.getChildCount(); i++) {
				type = member(node.getChild(i), type, scope);
			}
			return type;
		}
		if (node instanceof Literal literal) {
			return ResolvableType.forInstance(literal.getLiteralValue().getValue());
		}
		checkAllowed(node);
		return member(node, scope, scope);
	}

	private void checkAllowed(SpelNode node) {
		if (node instanceof FunctionReference) {
			throw invalid("calls the function %s, but there are no functions".formatted(node.toStringAST()),
					"Call a method of an argument, or of a bean as in @bean.method().");
		}
		if (node instanceof Assign || node instanceof OpInc || node instanceof OpDec) {
			throw invalid("changes a value", "Write an expression without side effects; to compare, use ==.");
		}
		if (node instanceof ConstructorReference && children(node).stream().anyMatch(KeyCheck::concatenates)) {
			throw invalid("concatenates inside 'new', where a part without a text goes unnoticed",
					"Put the concatenation outside of it, or use {...} for several keys.");
		}
	}

	private static boolean concatenates(SpelNode node) {
		return node instanceof OpPlus || children(node).stream().anyMatch(KeyCheck::concatenates);
	}

	private static List<SpelNode> children(SpelNode node) {
		List<SpelNode> children = new ArrayList<>(node.getChildCount());
		for (int i = 0; i < node.getChildCount(); i++) {
			children.add(node.getChild(i));
		}
		return children;
	}

	private ResolvableType variable(String name, ResolvableType scope) {
		if (name.equals("this")) {
			return scope;
		}
		if (name.equals("root")) {
			return CALL;
		}
		ResolvableType type = this.variables.typeOf(name);
		if (type != null) {
			return type;
		}
		if (!this.variables.areNamed()) {
			throw invalid("uses '#%s', but the parameter names of the method are not in its class file".formatted(name),
					"Compile with -parameters, or use positions: %s.".formatted(this.variables.describe()));
		}
		throw invalid("uses '#%s', which is not a parameter of the method".formatted(name),
				"Use one of %s.".formatted(this.variables.describe()));
	}

	/**
	 * Determine the type of a member of an object, or of an operation on other
	 * expressions.
	 * @param node the expression after the object
	 * @param owner the type of the object
	 * @param scope the type to which arguments refer
	 */
	private ResolvableType member(SpelNode node, ResolvableType owner, ResolvableType scope) {
		if (node instanceof PropertyOrFieldReference property) {
			return property(property.getName(), property.isNullSafe() ? unwrap(owner) : owner);
		}
		if (node instanceof Projection) {
			ResolvableType element = typeOf(node.getChild(0), elementOf(owner));
			return (element.resolve() != null) ? ResolvableType.forClassWithGenerics(List.class, element) : UNKNOWN;
		}
		if (node instanceof Selection) {
			typeOf(node.getChild(0), elementOf(owner));
			return node.toStringAST().startsWith("?") ? owner : elementOf(owner);
		}
		List<SpelNode> children = children(node);
		if (node instanceof Indexer || node instanceof InlineMap) {
			// Here, words without quotes are keys
			children.removeIf(PropertyOrFieldReference.class::isInstance);
		}
		children.forEach((child) -> typeOf(child, scope));
		if (node instanceof MethodReference method) {
			return method(method.getName(), method.isNullSafe() ? unwrap(owner) : owner);
		}
		if (node instanceof Indexer) {
			return Map.class.isAssignableFrom(owner.toClass()) ? owner.as(Map.class).getGeneric(1) : elementOf(owner);
		}
		return UNKNOWN;
	}

	private static ResolvableType unwrap(ResolvableType type) {
		return (type.resolve() == Optional.class) ? type.getGeneric() : type;
	}

	private static ResolvableType elementOf(ResolvableType type) {
		if (CALL.equals(type)) {
			return type;
		}
		return type.isArray() ? type.getComponentType() : type.as(Iterable.class).getGeneric();
	}

	private ResolvableType property(String name, ResolvableType owner) {
		if (CALL.equals(owner)) {
			checkPropertyOfCall(name);
			return name.equals("methodName") ? ResolvableType.forClass(String.class) : UNKNOWN;
		}
		if (owner.resolve() == null || owner.isArray()) {
			return UNKNOWN;
		}
		Class<?> type = ClassUtils.resolvePrimitiveIfNecessary(owner.toClass());
		this.usedTypes.add(type);
		Member member = MEMBERS.find(name, type);
		if (member instanceof Method getter) {
			return ResolvableType.forType(getter.getGenericReturnType(), owner.as(getter.getDeclaringClass()));
		}
		if (member instanceof Field field) {
			return ResolvableType.forField(field, owner);
		}
		checkMayExist("property '%s'".formatted(name), type);
		return UNKNOWN;
	}

	private ResolvableType method(String name, ResolvableType owner) {
		if (CALL.equals(owner) || owner.resolve() == null) {
			return UNKNOWN;
		}
		Class<?> type = ClassUtils.resolvePrimitiveIfNecessary(owner.toClass());
		this.usedTypes.add(type);
		List<Method> methods = Arrays.stream(type.getMethods())
			.filter((method) -> method.getName().equals(name) && !method.isBridge())
			.toList();
		if (methods.isEmpty()) {
			checkMayExist("method '%s'".formatted(name), type);
		}
		return (methods.size() == 1) ? ResolvableType.forType(methods.get(0).getGenericReturnType(),
				owner.as(methods.get(0).getDeclaringClass())) : UNKNOWN;
	}

	private void checkPropertyOfCall(String name) {
		if (!LockExpressionRoot.PROPERTIES.contains(name)) {
			throw invalid("uses '%s', which is not a property of #root".formatted(name),
					"Write '#%1$s' for a parameter, or ''%1$s'' in single quotes for a text.".formatted(name));
		}
	}

	/**
	 * Refuse a member that the type does not have. If the type is an interface or an
	 * abstract class, the class of the object may have it.
	 */
	private void checkMayExist(String member, Class<?> type) {
		if (type == Object.class || Modifier.isAbstract(type.getModifiers())) {
			return;
		}
		throw invalid("uses the %s, but %s has none".formatted(member, type.getName()),
				this.variables.haveValueClasses()
						? "Correct the name. A parameter whose type is a value class is its value: write '#id' for it."
						: "Correct the name, or declare a type that has it.");
	}

	/**
	 * Check the texts that become part of the key without a change.
	 */
	private void checkText(SpelNode node, boolean named) {
		if (node instanceof StringLiteral literal && !named) {
			checkLiteral(String.valueOf(literal.getLiteralValue().getValue()));
		}
		else if (isConcatenation(node)) {
			List<SpelNode> parts = new ArrayList<>();
			addParts(node, parts);
			separate(parts);
			parts.forEach((part) -> checkText(part, named));
		}
		else if (node instanceof InlineList || node instanceof Elvis || node instanceof Projection) {
			children(node).forEach((child) -> checkText(child, named));
		}
		else if (node instanceof Ternary) {
			checkText(node.getChild(1), named);
			checkText(node.getChild(2), named);
		}
		else if (node instanceof CompoundExpression) {
			checkText(node.getChild(0), named);
			children(node).stream().filter(Projection.class::isInstance).forEach((child) -> checkText(child, named));
		}
	}

	private void checkLiteral(String literal) {
		int end = literal.indexOf("::");
		if (end >= 0) {
			String name = (end > 0) ? literal.substring(0, end) : "account";
			throw invalid("contains '::', which may only follow the name of a lock",
					"Set the name instead, as in name = \"%s\", key = \"#id\".".formatted(name));
		}
	}

	/**
	 * Return whether a node joins values. SpEL adds numbers, but in a key they must be
	 * joined, too: otherwise 1 and 4 would have the key of 2 and 3.
	 */
	private static boolean isConcatenation(SpelNode node) {
		return node instanceof OpPlus && node.getChildCount() == 2;
	}

	private static void addParts(SpelNode node, List<SpelNode> parts) {
		if (isConcatenation(node)) {
			addParts(node.getChild(0), parts);
			addParts(node.getChild(1), parts);
		}
		else {
			parts.add(node);
		}
	}

	/**
	 * Find the separator that ends each call-dependent part, except the last.
	 */
	private void separate(List<SpelNode> parts) {
		SpelNode before = null;
		StringBuilder between = new StringBuilder();
		for (SpelNode part : parts) {
			if (part instanceof Literal literal) {
				between.append(literal.getLiteralValue().getValue());
			}
			else if (!isConstant(part)) {
				if (before != null) {
					checkSeparated(before, between, part);
					this.separators.put(before, between.charAt(0));
				}
				before = part;
				between.setLength(0);
			}
		}
	}

	private void checkSeparated(SpelNode before, CharSequence between, SpelNode after) {
		if (between.isEmpty() || between.charAt(0) == '\\') {
			String first = before.toStringAST();
			String second = after.toStringAST();
			throw invalid("has no separator between %s and %s: 'a' and 'bc' would be the same key as 'ab' and 'c'"
				.formatted(first, second), "Put a text between them, as in %s + ':' + %s.".formatted(first, second));
		}
	}

	private static boolean isConstant(SpelNode node) {
		return node instanceof Literal
				|| (node instanceof Operator && children(node).stream().allMatch(KeyCheck::isConstant));
	}

	private InvalidLockDefinitionException invalid(String problem, String action) {
		return new InvalidLockDefinitionException(this.location, "Its key '%s' %s.".formatted(this.text, problem),
				action, null);
	}

	/**
	 * Finds the member that SpEL reads for a property.
	 */
	private static final class Members extends ReflectivePropertyAccessor {

		@Nullable Member find(String name, Class<?> type) {
			Method getter = findGetterForProperty(name, type, false);
			return (getter != null) ? getter : findField(name, type, false);
		}

	}

}
