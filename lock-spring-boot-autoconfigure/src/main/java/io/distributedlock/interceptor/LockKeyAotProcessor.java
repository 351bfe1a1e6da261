package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.util.LinkedHashSet;
import java.util.Set;

import io.distributedlock.DistributedLock;
import io.distributedlock.InvalidLockDefinitionException;
import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.beans.factory.aot.BeanRegistrationAotContribution;
import org.springframework.beans.factory.aot.BeanRegistrationAotProcessor;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ClassUtils;

/**
 * Registers hints for the types that key expressions read by reflection in a native
 * image: the types of arguments and of their members.
 */
final class LockKeyAotProcessor implements BeanRegistrationAotProcessor {

	@Override
	public @Nullable BeanRegistrationAotContribution processAheadOfTime(RegisteredBean registeredBean) {
		Set<Class<?>> types = usedTypes(ClassUtils.getUserClass(registeredBean.getBeanClass()));
		return types.isEmpty() ? null
				: (context, code) -> types.forEach((type) -> context.getRuntimeHints()
					.reflection()
					.registerType(type, MemberCategory.INVOKE_PUBLIC_METHODS, MemberCategory.ACCESS_PUBLIC_FIELDS));
	}

	private static Set<Class<?>> usedTypes(Class<?> userClass) {
		Set<Class<?>> types = new LinkedHashSet<>();
		if (AnnotationUtils.isCandidateClass(userClass, DistributedLock.class)) {
			for (Method method : TargetMethod.methodsOf(userClass)) {
				TargetMethod target = TargetMethod.of(method, userClass);
				target.annotations().forEach((annotation) -> types.addAll(usedTypes(annotation, target)));
			}
		}
		return types;
	}

	private static Set<Class<?>> usedTypes(MergedAnnotation<DistributedLock> annotation, TargetMethod target) {
		String key = annotation.getString("key");
		Method method = (annotation.getSource() instanceof Method annotated) ? annotated : target.method();
		KeyCheck check = new KeyCheck(method.toString(), key, LockVariables.of(method, target.userClass()));
		try {
			if (!key.isEmpty()) {
				check.check(new SpelExpressionParser().parseRaw(key).getAST(), true);
			}
		}
		catch (InvalidLockDefinitionException | ParseException ex) {
			// The start of the application reports this in more detail
			return Set.of();
		}
		return check.usedTypes();
	}

}
