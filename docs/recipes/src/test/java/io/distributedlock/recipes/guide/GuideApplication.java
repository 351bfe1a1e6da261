package io.distributedlock.recipes.guide;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.scheduling.annotation.EnableScheduling;

/**
 * The application class of the project that the guide builds.
 */
@SpringBootApplication
@EnableScheduling
class GuideApplication {

}
