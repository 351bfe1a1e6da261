package io.distributedlock.recipes.severalids;

import java.util.Optional;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Component;

@Component("couponIds")
public class CouponIds {

	private final JdbcClient sql;

	CouponIds(JdbcClient sql) {
		this.sql = sql;
	}

	public long byCode(String code) {
		return this.sql.sql("select id from coupon where code = ?")
			.param(code)
			.query(Long.class)
			.optional()
			.orElseThrow(UnknownCouponException::new);
	}

	public Optional<Long> byReservation(String reservation) {
		return this.sql.sql("select id from coupon where reservation = ?")
			.param(reservation)
			.query(Long.class)
			.optional();
	}

}
