package io.distributedlock.recipes.severalids;

@SuppressWarnings("serial")
class UnknownCouponException extends RuntimeException {

}
