package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.interceptor.key.KeyCheck;
import io.distributedlock.interceptor.key.LockVariables;
import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.BindingReflectionHintsRegistrar;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.beans.factory.aot.BeanRegistrationAotContribution;
import org.springframework.beans.factory.aot.BeanRegistrationAotProcessor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.core.KotlinDetector;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardTypeLocator;
import org.springframework.util.ClassUtils;

/**
 * Registers hints for the types that key expressions read by reflection in a native
 * image: those of arguments, beans, {@code T(…)} and {@code new}, and of their members.
 */
final class LockKeyAotProcessor implements BeanRegistrationAotProcessor {

	@Override
	public @Nullable BeanRegistrationAotContribution processAheadOfTime(RegisteredBean registeredBean) {
		Class<?> userClass = ClassUtils.getUserClass(registeredBean.getBeanClass());
		List<KeyCheck> keys = new ArrayList<>();
		if (AnnotationUtils.isCandidateClass(userClass, DistributedLock.class)) {
			for (Method method : TargetMethod.methodsOf(userClass)) {
				TargetMethod target = TargetMethod.of(method, userClass);
				target.annotations()
					.forEach((annotation) -> check(annotation, target, registeredBean.getBeanFactory())
						.ifPresent(keys::add));
			}
		}
		return keys.isEmpty() ? null
				: (context, code) -> keys.forEach((key) -> register(key, context.getRuntimeHints().reflection()));
	}

	private static void register(KeyCheck key, ReflectionHints hints) {
		for (Class<?> type : key.usedTypes()) {
			hints.registerType(type, MemberCategory.INVOKE_PUBLIC_METHODS, MemberCategory.INVOKE_PUBLIC_CONSTRUCTORS);
			Stream.of(type.getFields()).forEach(hints::registerField);
		}
		key.keyTypes()
			.stream()
			.filter(KotlinDetector::isInlineClass)
			.forEach((type) -> hints.registerType(type, MemberCategory.INVOKE_DECLARED_METHODS));
		// A record in a key needs hints for its fields, from which its text is made
		key.keyTypes()
			.stream()
			.filter(Class::isRecord)
			.forEach((type) -> new BindingReflectionHintsRegistrar().registerReflectionHints(hints, type));
	}

	private static Optional<KeyCheck> check(MergedAnnotation<DistributedLock> annotation, TargetMethod target,
			ConfigurableBeanFactory beans) {
		String key = annotation.getString("key");
		if (key.isEmpty()) {
			return Optional.empty();
		}
		Method method = (annotation.getSource() instanceof Method annotated) ? annotated : target.method();
		KeyCheck check = new KeyCheck(method.toString(), key, LockVariables.of(method, target.userClass()),
				new StandardTypeLocator(beans.getBeanClassLoader()), (name) -> beanType(name, beans));
		try {
			check.check(new SpelExpressionParser().parseRaw(key).getAST(), true);
			return Optional.of(check);
		}
		catch (InvalidLockDefinitionException | ParseException _) {
			// The application reports this in more detail at startup
			return Optional.empty();
		}
	}

	private static @Nullable Class<?> beanType(String name, ConfigurableBeanFactory beans) {
		Class<?> type = beans.containsBean(name) ? beans.getType(name, false) : null;
		return (type != null) ? ClassUtils.getUserClass(type) : null;
	}

}
