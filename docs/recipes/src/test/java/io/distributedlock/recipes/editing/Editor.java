package io.distributedlock.recipes.editing;

import java.time.Duration;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockHolder;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;

import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
class Editor {

	private final LockOperations locks;

	private final Documents documents;

	Editor(LockOperations locks, Documents documents) {
		this.locks = locks;
		this.documents = documents;
	}

	@PostMapping("/documents/{id}/lock")
	String edit(@PathVariable long id, @RequestParam String user) {
		return this.locks.execute(lock(id), (lease) -> lease.toLockToken(Duration.ofMinutes(5), user)).text();
	}

	@PutMapping("/documents/{id}/lock")
	void keepEditing(@PathVariable long id, @RequestHeader("Lock-Token") String token) {
		this.locks.extend(lock(id), LockToken.parse(token), Duration.ofMinutes(5));
	}

	@PutMapping("/documents/{id}")
	void save(@PathVariable long id, @RequestHeader("Lock-Token") String token, @RequestBody String text) {
		LockToken parsed = LockToken.parse(token);
		this.locks.execute(lock(id), parsed, (lease) -> {
			this.documents.save(id, text);
			return this.locks.release(lock(id), parsed);
		});
	}

	private static LockSpec lock(long id) {
		return LockSpec.of("document", id).withWaitTime(Duration.ofMillis(500));
	}

	@ExceptionHandler
	ProblemDetail busy(LockNotAcquiredException ex) {
		LockHolder holder = ex.getHolder();
		String editor = (holder != null && holder.label() != null) ? holder.label() : "Someone";
		return ProblemDetail.forStatusAndDetail(HttpStatus.LOCKED, editor + " is editing this document.");
	}

	@ExceptionHandler
	ProblemDetail invalid(InvalidLockTokenException ex) {
		return ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT, "Your lock has ended. Open the document again.");
	}

}
