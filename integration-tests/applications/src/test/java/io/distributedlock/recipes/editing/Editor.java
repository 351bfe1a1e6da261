package io.distributedlock.recipes.editing;

import java.time.Duration;

import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockHolder;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;

import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.http.ResponseCookie;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.CookieValue;
import org.springframework.web.bind.annotation.DeleteMapping;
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
	ResponseEntity<String> edit(@PathVariable long id, @RequestParam String user,
			@CookieValue(name = "editing", required = false) String ofOtherTab) {
		if (ofOtherTab != null) {
			close(id, ofOtherTab);
		}
		String token = this.locks.execute(lock(id), (lease) -> lease.toLockToken(Duration.ofMinutes(5), user)).text();
		ResponseCookie cookie = ResponseCookie.from("editing", token)
			.path("/documents/" + id + "/lock")
			.httpOnly(true)
			.sameSite("Strict")
			.build();
		return ResponseEntity.ok().header(HttpHeaders.SET_COOKIE, cookie.toString()).body(token);
	}

	@PutMapping("/documents/{id}/lock")
	void keepEditing(@PathVariable long id, @RequestHeader("Lock-Token") String token) {
		this.locks.extend(lock(id), LockToken.parse(token), Duration.ofMinutes(5));
	}

	@PutMapping("/documents/{id}")
	void save(@PathVariable long id, @RequestHeader("Lock-Token") String token, @RequestBody String text) {
		keepEditing(id, token); // waits for a running autosave, which execute does not
		this.locks.execute(lock(id), LockToken.parse(token), (lease) -> this.documents.save(id, text));
	}

	@DeleteMapping("/documents/{id}/lock")
	void close(@PathVariable long id, @RequestHeader("Lock-Token") String token) {
		try {
			this.locks.release(lock(id), LockToken.parse(token)); // waits, too
		}
		catch (InvalidLockTokenException ex) {
			// The lock has ended already
		}
	}

	private static LockSpec lock(long id) {
		return LockSpec.of("document", id).withWaitTime(Duration.ofSeconds(2));
	}

	@ExceptionHandler
	ProblemDetail busy(LockNotAcquiredException ex) {
		LockHolder holder = ex.getHolder();
		String editor = (holder != null && holder.label() != null) ? holder.label() : "Someone";
		return ProblemDetail.forStatusAndDetail(HttpStatus.LOCKED, editor + " is editing this document.");
	}

	@ExceptionHandler({ InvalidLockTokenException.class, LockLostException.class })
	ProblemDetail ended() {
		return ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT, "Your lock has ended. Open the document again.");
	}

}
