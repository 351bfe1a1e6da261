package io.distributedlock.neighbours;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.context.properties.ConfigurationProperties;

/**
 * A bean that shows which post-processors it has met.
 */
@ConfigurationProperties("billing")
public class Billing {

	@Value("${billing.user}")
	private String user;

	private String url;

	private String company;

	public void setUrl(String url) {
		this.url = url;
	}

	void setCompany(String company) {
		this.company = company;
	}

	String settings() {
		return "%s@%s for %s".formatted(this.user, this.url, this.company);
	}

	@DistributedLock(name = "billing")
	boolean isLocked() {
		return LockLease.current().isPresent();
	}

}
