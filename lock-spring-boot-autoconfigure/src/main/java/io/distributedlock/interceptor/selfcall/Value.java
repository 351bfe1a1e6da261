package io.distributedlock.interceptor.selfcall;

import java.util.List;
import java.util.Map;

import io.distributedlock.interceptor.key.KeyShape;

import org.springframework.asm.Handle;

/**
 * What the byte code tells about a value.
 */
sealed interface Value {

	/**
	 * Return this value as a part of a key.
	 * @return the text. That of an unknown value matches no key that is held
	 */
	default String text() {
		return "<unknown>";
	}

	default Value property(String name) {
		return ValueConstants.UNKNOWN;
	}

	default Value element() {
		return ValueConstants.UNKNOWN;
	}

	/**
	 * Return whether this value has code that may call the bean.
	 * @return whether it has
	 */
	default boolean isCallback() {
		return this instanceof Lambda || this instanceof Inner;
	}

	/**
	 * A value that a key can name: an argument, a constant, or a part of one.
	 *
	 * @param text the value as {@link KeyShape} writes it
	 */
	record Term(String text) implements Value {

		@Override
		public Value property(String name) {
			return new Term(this.text + "." + name);
		}

		@Override
		public Value element() {
			return new Term(this.text + KeyShape.ELEMENT);
		}

	}

	/**
	 * A lambda or a method reference.
	 *
	 * @param method the method that it calls
	 * @param captured the first arguments of that method
	 */
	record Lambda(Handle method, List<Value> captured) implements Value {
	}

	/**
	 * An instance of a class that is nested in the bean's class.
	 *
	 * @param type the internal name of its class
	 * @param fields what its constructor has stored
	 */
	record Inner(String type, Map<String, Value> fields) implements Value {

		@Override
		public Value property(String name) {
			return this.fields.getOrDefault(name, ValueConstants.UNKNOWN);
		}

	}

	/**
	 * A {@code LockSpec}.
	 *
	 * @param name the name of its lock, empty if it has none
	 * @param fenced whether {@code withFenced} was called
	 */
	record Spec(String name, boolean fenced) implements Value {
	}

	/**
	 * A value of which only the identity is known.
	 *
	 * @param id tells it from others
	 */
	record Mark(Object id) implements Value {
	}

}
