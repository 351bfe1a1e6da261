package io.distributedlock.spec;

/**
 * A flaw that can be planted in a model, and the property that it must violate.
 *
 * @param module the name of the module
 * @param configuration the name of the configuration
 * @param name the name of the flaw in the model
 * @param violated the property that it violates
 * @param generations how many generations are needed to find it, or 0 for the number in
 * the configuration
 */
record Flaw(String module, String configuration, String name, String violated, int generations) {

	static final String EXCLUSION = "MutualExclusion";

	static final String FENCING = "FencingRises";

	/**
	 * A holder that may rely on the lock owns it in Redis. If another contender holds it,
	 * too, exclusion is violated.
	 */
	static final String OWNERSHIP = "HolderOwnsLock";

	/**
	 * The same for a quorum.
	 */
	static final String QUORUM = "HolderHasQuorum";

	static Flaw ofHandOver(String name, String violated) {
		return new Flaw("HandOver", "HandOver", name, violated, 0);
	}

	static Flaw ofProgress(String name, String violated) {
		return new Flaw("HandOver", "HandOverProgress", name, violated, 0);
	}

	static Flaw ofSharing(String name, String violated) {
		return new Flaw("Sharing", "Sharing", name, violated, 0);
	}

	static Flaw ofRedlock(String name, String violated) {
		return new Flaw("Redlock", "Redlock", name, violated, 0);
	}

	/**
	 * A flaw of the model in which time passes, so that nodes forget their counter keys.
	 */
	static Flaw ofCounterKeys(String name) {
		return new Flaw("Redlock", "RedlockFences", name, FENCING, 0);
	}

	/**
	 * Return the same flaw for a search with more generations.
	 */
	Flaw withGenerations(int count) {
		return new Flaw(this.module, this.configuration, this.name, this.violated, count);
	}

	Model model() {
		Model flawed = Model.read(this.module, this.configuration).with(this);
		return (this.generations > 0) ? flawed.with("MaxGen", Integer.toString(this.generations)) : flawed;
	}

	@Override
	public String toString() {
		return "%s violates %s of %s".formatted(this.name, this.violated, this.configuration);
	}

}
