package io.distributedlock.sample.report;

import java.util.concurrent.locks.LockSupport;

import io.distributedlock.ScheduledLock;
import io.distributedlock.sample.SampleProperties;
import io.distributedlock.sample.stock.StockRepository;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Service;

/**
 * A scheduled job: all instances fire it, and one runs it.
 */
@Service
class StockCheck {

	/**
	 * The name of the job and its lock. The annotation repeats it, so that the code on
	 * the page can be copied.
	 */
	static final String NAME = "stock-check";

	private static final Log logger = LogFactory.getLog(StockCheck.class);

	private final StockRepository stock;

	private final long nanos;

	StockCheck(StockRepository stock, SampleProperties properties) {
		this.stock = stock;
		this.nanos = properties.reportTime().toNanos();
	}

	@Scheduled(cron = "${sample.check-cron}")
	@Scheduled(cron = "0 0 5 * * *")
	@ScheduledLock(name = "stock-check")
	void run() {
		LockSupport.parkNanos(this.nanos);
		logger.info("Checked the stock: %d units".formatted(this.stock.summarize().getSum()));
	}

}
