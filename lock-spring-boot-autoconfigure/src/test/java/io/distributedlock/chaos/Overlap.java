package io.distributedlock.chaos;

/**
 * Two callers that believed to hold the same lock at the same time, although it was
 * exclusive, or others had the rest of its permits.
 *
 * @param first the caller that began first
 * @param second the caller that began later
 */
record Overlap(Hold first, Hold second) {

	boolean isShared() {
		return this.first.shared() && this.second.shared();
	}

	Interval time() {
		return new Interval(this.second.belief().from(),
				Math.max(this.second.belief().from(), Math.min(this.first.belief().to(), this.second.belief().to())));
	}

	@Override
	public String toString() {
		return "%s: %s with token %d, and after %.1f ms %s with token %d for %.1f ms".formatted(this.first.key(),
				this.first.id(), this.first.token(), millis(this.second.belief().from() - this.first.belief().from()),
				this.second.id(), this.second.token(), millis(time().to() - time().from()));
	}

	private static double millis(long nanos) {
		return nanos / 1e6;
	}

}
