/**
 * Checks of the models in {@code docs/contributing/spec}.
 */
@NullMarked
package io.distributedlock.spec;

import org.jspecify.annotations.NullMarked;
