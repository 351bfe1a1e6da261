package io.distributedlock.interceptor.key;

import java.lang.reflect.Modifier;
import java.util.Formattable;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;

import org.springframework.core.NativeDetector;
import org.springframework.core.ResolvableType;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.TypeReference;
import org.springframework.util.ClassUtils;
import org.springframework.util.CollectionUtils;

/**
 * Finds the values that a method such as {@code format} or {@code toString} turns into a
 * wrong key. A {@link KeyConcatenation} would refuse them, but here the library sees only
 * the resulting text. It is for warnings only.
 * <p>
 * The text of a whole list passes, because the key may be meant for that combination. So
 * does a class with its own {@code hashCode()}, whose default text may be stable.
 */
final class ConvertedValues {

	private static final Pattern CONVERSION = Pattern.compile(
			"java\\.\\w+\\.(String\\.(format|formatted|concat|valueOf)|MessageFormat\\.format|Objects\\.toString)");

	/**
	 * The faults, by the text in a key that proves them. That text is empty if the
	 * declared types are proof enough.
	 */
	private final Map<String, String> faults = new TreeMap<>();

	private final Map<SpelNode, ResolvableType> types;

	private final Map<SpelNode, ResolvableType> targets;

	ConvertedValues(SpelNode key, Map<SpelNode, ResolvableType> types, Map<SpelNode, ResolvableType> targets) {
		this.types = types;
		this.targets = targets;
		try {
			search(key);
		}
		catch (RuntimeException | LinkageError ex) {
			PrintableLog.of(ConvertedValues.class).debug("The types in a key cannot be checked", ex);
		}
	}

	/**
	 * Return the first fault that is certain, with its remedy.
	 * @param key the key of a call, or an empty text before any call
	 */
	Optional<String> faultIn(String key) {
		return this.faults.isEmpty() ? Optional.empty()
				: this.faults.keySet().stream().filter(key::contains).findFirst().map(this.faults::get);
	}

	private void search(SpelNode node) {
		List<SpelNode> children = KeyCheck.children(node);
		boolean chain = node instanceof CompoundExpression;
		boolean isText = false;
		for (int i = 0; i < children.size(); i++) {
			search(children.get(i));
			isText = (children.get(i) instanceof MethodReference call)
					? checkCall(call, children.subList(0, chain ? i : 0), chain && isText)
					: KeyLayout.isConcatenation(children.get(i));
		}
	}

	/**
	 * Check the values that a call turns into text.
	 * @param steps yield the object on which the method is called
	 * @param onText whether that is a string, even if its declared type is unknown
	 * @return whether the call is such a conversion
	 */
	private boolean checkCall(MethodReference call, List<SpelNode> steps, boolean onText) {
		ResolvableType target = this.targets.getOrDefault(call, ResolvableType.NONE);
		if (call.toStringAST().equals("toString()")) {
			checkValue(steps, target, false);
			return true;
		}
		if (!CONVERSION.matcher((onText ? String.class : target.toClass()).getName() + "." + call.getName())
			.matches()) {
			return false;
		}
		SpelNode previous = CollectionUtils.lastElement(steps);
		for (SpelNode argument : KeyCheck.children(call)) {
			boolean onlyValue = call.getName().startsWith("format") && previous instanceof StringLiteral
					&& FixedText.PLACEHOLDER.matcher(previous.toStringAST()).results().count() == 1;
			checkValue(List.of(argument), this.types.getOrDefault(argument, ResolvableType.NONE), onlyValue);
			previous = argument;
		}
		return true;
	}

	/**
	 * Check a value that becomes text.
	 * @param onlyValue whether it fills the only placeholder of a format. SpEL passes the
	 * elements of a list as separate arguments
	 */
	private void checkValue(List<SpelNode> steps, ResolvableType type, boolean onlyValue) {
		Class<?> declared = type.toClass();
		Class<?> element = (type.isArray() ? type.getComponentType() : type.asCollection().getGeneric()).toClass();
		String value = steps.stream()
			.map(SpelNode::toStringAST)
			.reduce((a, b) -> a + "." + b)
			.orElse("#this")
			.replace(".[", "[");
		String remedy = KeyEvaluation.isListOfKeys(declared) ? KeyEvaluation.adviceForList(value)
				: type.isArray() ? "Convert it with T(java.util.Arrays).toString(%s).".formatted(value)
						: "Use the public property that identifies it, as in %s.id.".formatted(value);
		// A collection of the application may have a text that is not that of its
		// elements
		Class<?> printed = (lacksText(element) && declared.getClassLoader() == null) ? element : declared;
		if (onlyValue && (type.isArray() || List.class.isAssignableFrom(declared))) {
			add("", "its format takes only one element of " + value, remedy);
		}
		else if ((printed.isArray() || lacksText(printed))
				&& !(CollectionUtils.lastElement(steps) instanceof TypeReference)) {
			// A subclass may have a text, and SpEL gives an array one for some methods
			boolean certain = Modifier.isFinal(printed.getModifiers()) && !printed.isArray();
			add(certain ? "" : printed.getName() + "@",
					"it uses the text of %s, which has no toString()".formatted(printed.getTypeName()), remedy);
		}
	}

	private void add(String proof, String cause, String remedy) {
		this.faults.putIfAbsent(proof, cause + ", so calls for the same data can get different locks. " + remedy
				+ " See docs/annotation.md for how to change a deployed key.");
	}

	private static boolean lacksText(Class<?> type) {
		// A native image does not show all methods of a class
		return !NativeDetector.inNativeImage() && type != Object.class && !Modifier.isAbstract(type.getModifiers())
				&& !Formattable.class.isAssignableFrom(type) && Stream.of("toString", "hashCode")
					.allMatch((name) -> ClassUtils.getMethod(type, name).getDeclaringClass() == Object.class);
	}

}
