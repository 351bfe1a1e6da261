package io.distributedlock.recipes.guide;

import org.springframework.boot.autoconfigure.SpringBootApplication;

/**
 * The empty project with which the guide begins. It has no database.
 */
@SpringBootApplication(excludeName = "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration")
class GuideApplication {

}
