spring.cloud.stream.bindings.pay-in-0.consumer:
  max-attempts: 1000000
  default-retryable: false
  retryable-exceptions:
    io.distributedlock.LockNotAcquiredException: true
    io.distributedlock.LockStoreUnavailableException: true
    io.distributedlock.DuplicateCallException: false
