package io.distributedlock.autoconfigure;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Parameter;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds out whether the application asks for one bean in particular, and not just for any
 * bean with its interface. It reads the declared classes of the beans, and creates none.
 *
 * @param beans the beans of the application
 * @param name the name of that bean
 * @param type its class
 */
record BeanReferences(ListableBeanFactory beans, String name, Class<?> type) {

	/**
	 * Return a bean that gets this one only because a field or parameter has its name.
	 */
	Optional<String> byImplicitName() {
		return find((element) -> this.name.equals(nameOf(element)) && !hasType(element)
				&& !MergedAnnotations.from(element).isPresent(Qualifier.class));
	}

	/**
	 * Return whether a bean injects this one by its class, or names it in an annotation
	 * such as {@code @Qualifier} or ShedLock's {@code @LockProviderToUse}.
	 */
	boolean areExplicit() {
		return find((element) -> hasType(element) || MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY)
			.stream()
			.flatMap((annotation) -> Stream.of("value", "name").map(annotation::getValue))
			.anyMatch(Optional.of(this.name)::equals)).isPresent();
	}

	private Optional<String> find(Predicate<AnnotatedElement> reference) {
		return Stream.of(this.beans.getBeanDefinitionNames())
			.filter((bean) -> !bean.equals(this.name) && has(bean, reference))
			.findFirst();
	}

	private boolean has(String bean, Predicate<AnnotatedElement> reference) {
		try {
			Class<?> beanClass = this.beans.getType(bean, false);
			return beanClass != null && !beanClass.getName().startsWith("org.springframework.")
					&& elementsOf(ClassUtils.getUserClass(beanClass)).stream().anyMatch(reference);
		}
		catch (RuntimeException | LinkageError ex) {
			LogFactory.getLog(BeanReferences.class).debug("The class of bean '%s' is not known".formatted(bean), ex);
			return false;
		}
	}

	private static List<AnnotatedElement> elementsOf(Class<?> beanClass) {
		List<Executable> executables = new ArrayList<>(List.of(beanClass.getDeclaredConstructors()));
		ReflectionUtils.doWithMethods(beanClass, executables::add, ReflectionUtils.USER_DECLARED_METHODS);
		List<AnnotatedElement> elements = new ArrayList<>(executables);
		executables.forEach((each) -> elements.addAll(List.of(each.getParameters())));
		ReflectionUtils.doWithFields(beanClass, elements::add);
		Stream.of(beanClass, beanClass.getPackage()).filter(Objects::nonNull).forEach(elements::add);
		return elements;
	}

	private static @Nullable String nameOf(AnnotatedElement element) {
		if (element instanceof Field field) {
			return field.getName();
		}
		return (element instanceof Parameter parameter) ? parameter.getName() : null;
	}

	/**
	 * Return whether a field or parameter has the class of the bean, also as the argument
	 * of a provider.
	 */
	private boolean hasType(AnnotatedElement element) {
		Type declared = (element instanceof Parameter parameter) ? parameter.getParameterizedType() : null;
		if (element instanceof Field field) {
			declared = field.getGenericType();
		}
		return declared != null && declared.getTypeName().contains(this.type.getName());
	}

}
