package io.distributedlock.recipes.severalids;

import java.util.Optional;

import org.springframework.data.jpa.repository.JpaRepository;

interface Coupons extends JpaRepository<Coupon, Long> {

	Optional<Coupon> findByCode(String code);

	Optional<Coupon> findByIdAndCode(long id, String code);

	Optional<Coupon> findByIdAndReservation(long id, String reservation);

}
