package io.distributedlock.transaction.hibernate;

import org.hibernate.type.Type;

/**
 * An embeddable or other mutable value that a refresh has replaced in its entity. The
 * caller may still have a reference to it. It is not updated in place, because entities
 * may share it.
 *
 * @param attribute the name of its attribute
 * @param type the type of that attribute
 * @param value the value that the entity no longer has
 * @param content a copy of what it contained then
 * @param call the call whose code had the entity refreshed
 */
record ReplacedValue(String attribute, Type type, Object value, Object content, LockedCall call) {
}
