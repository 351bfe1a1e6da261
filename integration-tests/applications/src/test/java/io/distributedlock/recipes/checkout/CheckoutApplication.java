package io.distributedlock.recipes.checkout;

import org.springframework.boot.autoconfigure.SpringBootApplication;

@SpringBootApplication
class CheckoutApplication {

}
