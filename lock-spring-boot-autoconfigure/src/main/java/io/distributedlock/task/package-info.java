/**
 * Tells the engine where the tasks of a thread end: web requests, scheduled and
 * asynchronous methods, and message listeners. A lease that one task has left to expire
 * then prevents no commit of the next. Nothing here wraps a task or creates a proxy.
 */
@NullMarked
package io.distributedlock.task;

import org.jspecify.annotations.NullMarked;
