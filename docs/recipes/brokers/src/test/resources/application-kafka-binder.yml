spring.cloud.stream:
  bindings.pay-in-0.consumer.max-attempts: 1
  kafka.bindings.pay-in-0.consumer.common-error-handler-bean-name: errorHandler
