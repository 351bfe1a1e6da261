package io.distributedlock.recipes.mocks;

import org.springframework.boot.autoconfigure.SpringBootApplication;

@SpringBootApplication
class BankApplication {

}
