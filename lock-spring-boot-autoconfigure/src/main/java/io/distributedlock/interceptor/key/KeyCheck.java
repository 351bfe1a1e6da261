package io.distributedlock.interceptor.key;

import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

import io.distributedlock.InternalApi;
import io.distributedlock.InvalidLockDefinitionException;
import org.jspecify.annotations.Nullable;

import org.springframework.core.ResolvableType;
import org.springframework.expression.EvaluationException;
import org.springframework.expression.TypeLocator;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.Assign;
import org.springframework.expression.spel.ast.BeanReference;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.ConstructorReference;
import org.springframework.expression.spel.ast.FunctionReference;
import org.springframework.expression.spel.ast.Indexer;
import org.springframework.expression.spel.ast.InlineMap;
import org.springframework.expression.spel.ast.Literal;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.OpDec;
import org.springframework.expression.spel.ast.OpInc;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.Projection;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.Selection;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.TypeReference;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.support.ReflectivePropertyAccessor;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Checks a key expression before the first call: its variables, its properties and
 * methods as far as the types are known, and the separators between parts that {@code +}
 * joins.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class KeyCheck {

	private static final ResolvableType CALL = ResolvableType.forClass(LockExpressionRoot.class);

	private static final ResolvableType UNKNOWN = ResolvableType.NONE;

	private static final Pattern QUOTED_VARIABLE = Pattern.compile("[#${](\\p{javaJavaIdentifierPart}+)");

	private static final Pattern DIFFERENT_EACH_TIME = Pattern
		.compile("T\\(.*\\)\\.(randomUUID|random|nanoTime|currentTimeMillis)\\(.*");

	/**
	 * Any package counts, because Guava and Spring have such methods, too.
	 */
	private static final Pattern HASH_OF_ARGUMENTS = Pattern.compile(".*\\.(Objects|Arrays|ObjectUtils)\\..*[hH]ash.*");

	private static final List<Class<?>> STABLE_HASH = List.of(String.class, Number.class, UUID.class, Temporal.class,
			Date.class);

	private static final Pattern NAME = Pattern.compile("[\\w.-]+");

	/**
	 * Not static, because it caches the classes that it has searched, and would keep
	 * their class loader after a restart.
	 */
	private final Members members = new Members();

	private final String location;

	private final String text;

	private final LockVariables variables;

	private final Set<Class<?>> usedTypes = new LinkedHashSet<>();

	private final TypeLocator typeLocator;

	private final Function<String, @Nullable Class<?>> beanTypes;

	private final Set<Integer> usedParameters = new HashSet<>();

	private final Map<SpelNode, ResolvableType> types = new HashMap<>();

	/**
	 * For each call of a method, the type on which it is called.
	 */
	private final Map<SpelNode, ResolvableType> targets = new HashMap<>();

	private final Set<Class<?>> keyTypes = new LinkedHashSet<>();

	private final List<String> doubts = new ArrayList<>();

	/**
	 * Whether the members that are being checked are reached from a bean or a class. Such
	 * an object may have more members than its declared type, so a missing member is not
	 * refused.
	 */
	private boolean open;

	public KeyCheck(String location, String text, LockVariables variables, TypeLocator typeLocator,
			Function<String, @Nullable Class<?>> beanTypes) {
		this.typeLocator = typeLocator;
		this.beanTypes = beanTypes;
		this.location = location;
		this.text = text;
		this.variables = variables;
	}

	/**
	 * Check an expression.
	 * @param node the whole expression
	 * @param named whether the lock also has a name
	 * @return the parts of the key
	 * @throws InvalidLockDefinitionException if it can never yield a key, or different
	 * values could make the same key
	 */
	public KeyLayout check(SpelNode node, boolean named) {
		typeOf(node, CALL);
		KeyLayout layout = new KeyLayout(this::constant, this::invalid);
		layout.add(node, named);
		for (SpelNode part : layout.parts()) {
			if (part instanceof StringLiteral literal) {
				checkQuoted(String.valueOf(literal.getLiteralValue().getValue()), node instanceof Literal);
			}
			else if (DIFFERENT_EACH_TIME.matcher(part.toStringAST()).matches()) {
				this.doubts.add("%s gives each call its own lock. Use a value that identifies the protected data."
					.formatted(part.toStringAST()));
			}
			ResolvableType type = unwrap(this.types.getOrDefault(part, UNKNOWN));
			this.keyTypes.add(elementOf(type).resolve(type.toClass()));
		}
		return layout;
	}

	/**
	 * Return the types whose properties and methods the expression uses, as far as they
	 * are known.
	 * @return the types
	 */
	public Set<Class<?>> usedTypes() {
		return this.usedTypes;
	}

	/**
	 * Return the declared types of the values whose texts are in the key.
	 * @return the types
	 */
	public Set<Class<?>> keyTypes() {
		return this.keyTypes;
	}

	/**
	 * Return whether the declared type of a checked expression is a collection or array.
	 */
	boolean isCollection(SpelNode node) {
		Class<?> type = unwrap(this.types.getOrDefault(node, UNKNOWN)).toClass();
		return type.isArray() || Collection.class.isAssignableFrom(type);
	}

	ConvertedValues convertedValues(SpelNode node) {
		return new ConvertedValues(node, this.types, this.targets);
	}

	/**
	 * Return what is probably a mistake, each with its remedy.
	 */
	List<String> doubts() {
		return this.doubts;
	}

	/**
	 * Determine the type of an expression, and check all its parts.
	 * @param node the expression
	 * @param scope the type to which properties and methods without an object belong
	 * @return the type, or {@link #UNKNOWN}
	 */
	private ResolvableType typeOf(SpelNode node, ResolvableType scope) {
		ResolvableType type = findType(node, scope);
		this.types.put(node, type);
		return type;
	}

	private ResolvableType findType(SpelNode node, ResolvableType scope) {
		if (node instanceof VariableReference) {
			return variable(node.toStringAST().substring(1), scope);
		}
		if (node instanceof CompoundExpression) {
			ResolvableType type = typeOf(node.getChild(0), scope);
			boolean wasOpen = this.open;
			this.open = !isParameter(node.getChild(0)) && (wasOpen || startsWithReference(node));
			for (int i = 1; i < node.getChildCount(); i++) {
				type = member(node.getChild(i), type, scope);
			}
			this.open = wasOpen;
			return type;
		}
		if (node instanceof Literal literal) {
			return ResolvableType.forInstance(literal.getLiteralValue().getValue());
		}
		checkAllowed(node);
		ResolvableType type = member(node, scope, scope);
		Class<?> referenced = isReference(node) ? referencedType(node) : null;
		if (referenced == null) {
			return type;
		}
		this.usedTypes.add(referenced);
		// In 'new String[]', the referenced type is only that of the elements, so the
		// type of the result stays unknown
		return (node instanceof ConstructorReference && !node.toStringAST().endsWith(")")) ? UNKNOWN
				: ResolvableType.forClass(referenced);
	}

	private boolean isParameter(SpelNode node) {
		return node instanceof VariableReference && this.variables.positionOf(node.toStringAST().substring(1)) != null;
	}

	private static boolean startsWithReference(SpelNode node) {
		return (node instanceof CompoundExpression) ? startsWithReference(node.getChild(0)) : isReference(node);
	}

	private static boolean isReference(SpelNode node) {
		return node instanceof BeanReference || node instanceof TypeReference || node instanceof ConstructorReference;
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

	static List<SpelNode> children(SpelNode node) {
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
			this.usedParameters.add(Objects.requireNonNull(this.variables.positionOf(name)));
			return type;
		}
		if (!this.variables.named()) {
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
			// In an index or an inline map, a word without quotes is a key, and must not
			// be checked as a property
			children.removeIf(PropertyOrFieldReference.class::isInstance);
		}
		List<ResolvableType> arguments = children.stream().map((child) -> typeOf(child, scope)).toList();
		if (node instanceof MethodReference method) {
			ResolvableType target = method.isNullSafe() ? unwrap(owner) : owner;
			this.targets.put(node, target);
			return method(method.getName(), target, arguments);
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
		Member member = this.members.find(name, type);
		if (member instanceof Method getter) {
			checkHashCode(owner, getter.getName(), List.of());
			return ResolvableType.forType(getter.getGenericReturnType(), owner.as(getter.getDeclaringClass()));
		}
		if (member instanceof Field field) {
			return ResolvableType.forField(field, owner);
		}
		// Advise a getter only for classes outside the JDK, because the application
		// cannot add one to the others
		boolean needsGetter = type.getClassLoader() != null && ReflectionUtils.findField(type, name) != null;
		checkMayExist("property '%s'".formatted(name), type, needsGetter);
		return UNKNOWN;
	}

	private ResolvableType method(String name, ResolvableType owner, List<ResolvableType> arguments) {
		checkHashCode(owner, name, arguments);
		if (CALL.equals(owner) || owner.resolve() == null) {
			return UNKNOWN;
		}
		Class<?> type = ClassUtils.resolvePrimitiveIfNecessary(owner.toClass());
		this.usedTypes.add(type);
		List<Method> methods = Arrays.stream(type.getMethods())
			.filter((method) -> method.getName().equals(name) && !method.isBridge())
			.toList();
		if (methods.isEmpty()) {
			checkMayExist("method '%s'".formatted(name), type, false);
		}
		return (methods.size() == 1) ? ResolvableType.forType(methods.get(0).getGenericReturnType(),
				owner.as(methods.get(0).getDeclaringClass())) : UNKNOWN;
	}

	private void checkHashCode(ResolvableType owner, String method, List<ResolvableType> arguments) {
		String call = owner.toClass().getName() + "." + method;
		boolean ofElements = arguments.size() == 1 && !call.equals("java.util.Objects.hashCode");
		boolean unstable = HASH_OF_ARGUMENTS.matcher(call).matches()
				? arguments.stream().anyMatch((type) -> hashCanDiffer(type, ofElements))
				: method.equals("hashCode") && arguments.isEmpty() && hashCanDiffer(owner, false);
		if (unstable || method.equals("identityHashCode")) {
			this.doubts.add("its hash code can differ for the same data, as with an enum or a class without its own "
					+ "hashCode(). Use an id instead. See docs/annotation.md for how to change a deployed key.");
		}
	}

	/**
	 * Guess from a declared type whether equal data can have different hash codes. An
	 * unknown type passes, as it is often the result of an operation on strings. A record
	 * does not, because Java leaves its hash code unspecified.
	 * @param ofElements whether an array is hashed by its elements
	 */
	private static boolean hashCanDiffer(ResolvableType type, boolean ofElements) {
		boolean container = type.isArray() ? ofElements
				: List.class.isAssignableFrom(type.toClass()) || Set.class.isAssignableFrom(type.toClass());
		Class<?> hashed = (container ? elementOf(type) : type).resolve();
		return hashed != null && STABLE_HASH.stream().noneMatch((stable) -> stable.isAssignableFrom(hashed))
				&& !ClassUtils.isPrimitiveOrWrapper(hashed);
	}

	private void checkPropertyOfCall(String name) {
		if (!LockExpressionRoot.PROPERTIES.contains(name)) {
			throw invalid("uses '%s', which is not a property of #root".formatted(name), adviceForBareWord(name));
		}
	}

	private String adviceForBareWord(String word) {
		if (this.variables.positionOf(word) != null) {
			return "Write #%s for the parameter.".formatted(word);
		}
		String parameters = "For one lock per value, write a parameter with '#', as in key = \"#id\".";
		return NAME.matcher(this.text.strip()).matches()
				? "For one lock for all calls, write name = \"%s\" and leave out the key. %s"
					.formatted(this.text.strip(), parameters)
				: "Put a text into single quotes, as in key = \"'%s:' + #id\". %s".formatted(word, parameters);
	}

	/**
	 * Refuse a member that the type does not have. If the type is an interface or an
	 * abstract class, the class of the object may have it.
	 */
	private void checkMayExist(String member, Class<?> type, boolean needsGetter) {
		if (this.open || type == Object.class || Modifier.isAbstract(type.getModifiers())) {
			return;
		}
		if (needsGetter) {
			throw invalid("uses the %s, which is not public in %s".formatted(member, type.getName()),
					"Add a public getter.");
		}
		throw invalid("uses the %s, but %s has none".formatted(member, type.getName()),
				this.variables.haveValueClasses()
						? "Correct the name. A parameter whose type is a value class is its value: write '#id' for it."
						: "Correct the name, or declare a type that has it.");
	}

	/**
	 * Find parameters inside quotes, where they are only text.
	 */
	private void checkQuoted(String literal, boolean wholeKey) {
		for (MatchResult match : QUOTED_VARIABLE.matcher(literal).results().toList()) {
			Integer position = this.variables.positionOf(match.group(1));
			if (position != null && !this.usedParameters.contains(position)) {
				String problem = "has the parameter '%s' inside quotes, so all its values share one lock"
					.formatted(match.group(1));
				String action = "Put it outside the quotes, as in key = \"'order:' + #%s\".".formatted(match.group(1));
				if (wholeKey && match.group().startsWith("#")) {
					throw invalid(problem, action);
				}
				this.doubts.add("it " + problem + ". " + action);
			}
		}
	}

	/**
	 * Return the text of an expression such as {@code T(Keys).PREFIX}, or null if it does
	 * not read a constant.
	 */
	private @Nullable String constant(SpelNode node) {
		if (!(node instanceof CompoundExpression) || node.getChildCount() != 2
				|| !(node.getChild(0) instanceof TypeReference reference)
				|| !(node.getChild(1) instanceof PropertyOrFieldReference property)) {
			return null;
		}
		Class<?> type = referencedType(reference);
		Member member = (type != null) ? this.members.find(property.getName(), type) : null;
		if (member == null) {
			throw invalid("uses %s, which was not found".formatted(node.toStringAST()),
					"Make the constant public, and name its class in full, as in T(com.example.Keys).PREFIX.");
		}
		if (member instanceof Field field && ReflectionUtils.isPublicStaticFinal(field)) {
			ReflectionUtils.makeAccessible(field);
			return String.valueOf(ReflectionUtils.getField(field, null));
		}
		return null;
	}

	private @Nullable Class<?> referencedType(SpelNode node) {
		if (node instanceof BeanReference) {
			return this.beanTypes.apply(node.toStringAST().replaceAll("^@|'", ""));
		}
		try {
			return this.typeLocator.findType(node.getChild(0).toStringAST());
		}
		catch (EvaluationException _) {
			// An unknown type is not refused, because it may be primitive, or in a branch
			// that is never evaluated
			return null;
		}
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
