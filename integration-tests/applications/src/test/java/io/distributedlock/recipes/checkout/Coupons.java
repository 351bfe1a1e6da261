package io.distributedlock.recipes.checkout;

import org.springframework.data.jpa.repository.JpaRepository;

interface Coupons extends JpaRepository<Coupon, Long> {

}
