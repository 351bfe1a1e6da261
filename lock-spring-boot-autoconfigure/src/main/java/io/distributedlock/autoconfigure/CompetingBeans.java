package io.distributedlock.autoconfigure;

import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Parameter;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * An {@link Adapter} of the starter beside other beans of its type. It tells how the
 * application asks for them. It reads the classes of the beans as far as they are known,
 * and creates none.
 */
final class CompetingBeans {

	private static final String SHEDLOCK = "net.javacrumbs.shedlock.spring.";

	private static final String PROVIDER_TO_USE = SHEDLOCK + "annotation.LockProviderToUse";

	private final ConfigurableListableBeanFactory beans;

	private final Adapter adapter;

	private final Class<?> ourClass;

	private final List<String> others;

	/**
	 * Create a view of the beans.
	 * @param beans the beans of the application
	 * @param adapter the starter's bean
	 * @param ourClass the class of that bean
	 * @param others the names of the other beans
	 */
	CompetingBeans(ConfigurableListableBeanFactory beans, Adapter adapter, Class<?> ourClass, List<String> others) {
		this.beans = beans;
		this.adapter = adapter;
		this.ourClass = ourClass;
		this.others = others;
	}

	Adapter adapter() {
		return this.adapter;
	}

	/**
	 * Return whether the starter's bean is still defined.
	 */
	boolean isOursDefined() {
		return this.beans.containsBeanDefinition(this.adapter.bean);
	}

	List<String> others() {
		return this.others;
	}

	static CompetingBeans of(ConfigurableListableBeanFactory beans, Adapter adapter) {
		Class<?> type = ClassUtils.resolveClassName(adapter.type, beans.getBeanClassLoader());
		return new CompetingBeans(beans, adapter, Objects.requireNonNull(beans.getType(adapter.bean, false)),
				Stream.of(beans.getBeanNamesForType(type, true, false))
					.filter((name) -> !name.equals(adapter.bean))
					.toList());
	}

	/**
	 * Return whether each other bean is declared to give way to an ordinary one.
	 */
	boolean othersGiveWay() {
		return this.others.stream().allMatch((name) -> isDeclared(name, (bean) -> bean.isFallback() || isSpare(bean)));
	}

	/**
	 * Return the fallbacks that Spring would choose if the starter had no bean.
	 */
	List<String> replacedFallbacks() {
		if (!othersGiveWay() || !this.beans.containsBeanDefinition(this.adapter.bean)) {
			return List.of();
		}
		return this.others.stream().filter((name) -> !isDeclared(name, CompetingBeans::isSpare)).toList();
	}

	private boolean isDeclared(String name, Predicate<BeanDefinition> condition) {
		return this.beans.containsBeanDefinition(name) && condition.test(this.beans.getBeanDefinition(name));
	}

	/**
	 * Return whether a bean is meant only for those that ask for it by name.
	 */
	private static boolean isSpare(BeanDefinition bean) {
		return !bean.isAutowireCandidate()
				|| (bean instanceof AbstractBeanDefinition definition && !definition.isDefaultCandidate());
	}

	/**
	 * Return a bean that asks for ours only by the name of a field or parameter.
	 */
	Optional<String> userByImplicitName() {
		return findElement((element) -> this.adapter.bean.equals(nameOf(element)) && !hasOurClass(element)
				&& !MergedAnnotations.from(element).isPresent(Qualifier.class));
	}

	/**
	 * Return whether a bean asks for ours by its name or class, or decorates it.
	 */
	boolean isOursNeeded() {
		return this.others.stream().anyMatch(this::isDecorator) || findElement(
				(element) -> hasOurClass(element) || this.adapter.bean.equals(nameOf(element)) || namesOurs(element))
			.isPresent();
	}

	private boolean isDecorator(String bean) {
		Method factory = (this.beans.containsBeanDefinition(bean)
				&& this.beans.getMergedBeanDefinition(bean) instanceof RootBeanDefinition definition)
						? definition.getResolvedFactoryMethod() : null;
		return factory != null
				&& Stream.of(factory.getParameterTypes()).anyMatch((type) -> type.isAssignableFrom(this.ourClass));
	}

	/**
	 * Return whether an annotation such as {@code @Qualifier} or ShedLock's
	 * {@code @LockProviderToUse} has the name of our bean.
	 */
	private boolean namesOurs(AnnotatedElement element) {
		return annotationsOf(element).stream()
			.flatMap((annotation) -> Stream.of("value", "name").map(annotation::getValue))
			.anyMatch(Optional.of(this.adapter.bean)::equals);
	}

	/**
	 * Return a bean with a job that ShedLock fails if it finds several providers.
	 */
	Optional<String> jobWithoutProvider() {
		if (this.adapter != Adapter.SHEDLOCK || !shedLockCountsProviders()
				|| findClass((type) -> type.getName().startsWith(SHEDLOCK)).isEmpty()) {
			return Optional.empty();
		}
		return findClass((type) -> Stream.of(ReflectionUtils.getUniqueDeclaredMethods(type))
			.filter((method) -> annotationsOf(method).isPresent(SHEDLOCK + "annotation.SchedulerLock"))
			.anyMatch((job) -> Stream.of(job, type, job.getDeclaringClass().getPackage())
				.noneMatch((element) -> annotationsOf(element).isPresent(PROVIDER_TO_USE))));
	}

	/**
	 * Return whether ShedLock may have a version from 6.0, which has introduced
	 * {@code @LockProviderToUse}, to 7.2.0. The other versions let Spring choose.
	 */
	private boolean shedLockCountsProviders() {
		if (!ClassUtils.isPresent(PROVIDER_TO_USE, this.beans.getBeanClassLoader())) {
			return false;
		}
		try {
			String version = PropertiesLoaderUtils
				.loadAllProperties("META-INF/maven/net.javacrumbs.shedlock/shedlock-spring/pom.properties",
						this.beans.getBeanClassLoader())
				.getProperty("version");
			return version == null || Version.parse(version).compareTo(Version.parse("7.2.1")) < 0;
		}
		catch (IOException | IllegalArgumentException unknown) {
			return true;
		}
	}

	private static MergedAnnotations annotationsOf(AnnotatedElement element) {
		return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY);
	}

	private Optional<String> findElement(Predicate<AnnotatedElement> condition) {
		return findClass((type) -> elementsOf(type).stream().anyMatch(condition));
	}

	private Optional<String> findClass(Predicate<Class<?>> condition) {
		return Stream.of(this.beans.getBeanDefinitionNames())
			.filter((bean) -> !bean.equals(this.adapter.bean) && hasClass(bean, condition))
			.findFirst();
	}

	private boolean hasClass(String bean, Predicate<Class<?>> condition) {
		try {
			Class<?> type = this.beans.getType(bean, false);
			return type != null && !type.getName().startsWith("org.springframework.")
					&& condition.test(ClassUtils.getUserClass(type));
		}
		catch (RuntimeException | LinkageError ex) {
			PrintableLog.of(CompetingBeans.class).debug("The class of bean '%s' is not known".formatted(bean), ex);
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
	 * Return whether a field or parameter has the class of our bean, also as the argument
	 * of a provider.
	 */
	private boolean hasOurClass(AnnotatedElement element) {
		Type declared = (element instanceof Parameter parameter) ? parameter.getParameterizedType() : null;
		if (element instanceof Field field) {
			declared = field.getGenericType();
		}
		return declared != null && declared.getTypeName().contains(this.ourClass.getName());
	}

}
