package io.distributedlock.recipes.keys;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnContention;

import org.springframework.core.annotation.AliasFor;

@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@DistributedLock(name = "stock", waitTime = "2s", fenced = true)
public @interface StockLock {

	@AliasFor(annotation = DistributedLock.class, attribute = "key")
	String value();

	@AliasFor(annotation = DistributedLock.class)
	OnContention onContention() default OnContention.THROW;

	@AliasFor(annotation = DistributedLock.class)
	String fallback() default "";

}
