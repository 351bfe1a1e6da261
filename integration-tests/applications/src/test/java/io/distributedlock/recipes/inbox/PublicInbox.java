package io.distributedlock.recipes.inbox;

import org.springframework.context.annotation.Import;

/**
 * Lets the recipes in other packages call the {@link Inbox}, which is package-private on
 * its page.
 */
@Import(Inbox.class)
public class PublicInbox {

	private final Inbox inbox;

	PublicInbox(Inbox inbox) {
		this.inbox = inbox;
	}

	public void once(String consumer, String id, Runnable work) {
		this.inbox.once(consumer, id, work);
	}

}
