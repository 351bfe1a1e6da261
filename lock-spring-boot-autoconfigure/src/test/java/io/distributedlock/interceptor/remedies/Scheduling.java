package io.distributedlock.interceptor.remedies;

import org.springframework.scheduling.annotation.EnableScheduling;

@EnableScheduling
class Scheduling {

}
