package shop;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Answers with the settings that it has bound. It knows nothing of quord. */
@SpringBootApplication
@EnableConfigurationProperties({Shop.Settings.class, Shop.Fixed.class, Shop.Till.class})
@RestController
public class Shop {
  @ConfigurationProperties("shop")
  public static class Settings {
    private String greeting = "none";
    private int workers;
    private final Map<String, String> rules = new LinkedHashMap<>();

    public String getGreeting() {
      return greeting;
    }

    public void setGreeting(String greeting) {
      this.greeting = greeting;
    }

    public int getWorkers() {
      return workers;
    }

    public void setWorkers(int workers) {
      this.workers = workers;
    }

    public Map<String, String> getRules() {
      return rules;
    }
  }

  @ConfigurationProperties("shop")
  public record Fixed(String greeting) {}

  @ConfigurationProperties("till")
  public static class Till {
    private int count;

    public int getCount() {
      return count;
    }

    public void setCount(int count) {
      this.count = count;
    }
  }

  @RestController
  static class Others {
    @Value("${shop.greeting}")
    private String plain;

    private final Fixed fixed;
    private final Till till;

    Others(Fixed fixed, Till till) {
      this.fixed = fixed;
      this.till = till;
    }

    @GetMapping("/unrefreshed")
    public List<String> unrefreshed() {
      return List.of(fixed.greeting(), plain);
    }

    @GetMapping("/tills")
    public int tills() {
      return till.getCount();
    }
  }

  @RefreshScope
  @RestController
  static class Limit {
    @Value("${shop.limit:0}")
    private int limit;

    @GetMapping("/limit")
    public int limit() {
      return limit;
    }
  }

  private final Settings settings;

  Shop(Settings settings) {
    this.settings = settings;
  }

  @GetMapping("/")
  Settings settings() {
    return settings;
  }

  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }
}
