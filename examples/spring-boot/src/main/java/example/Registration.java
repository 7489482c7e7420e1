package example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.PutOption;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import tools.jackson.databind.json.JsonMapper;

/** Keeps this instance in the registry while its web server runs. */
@Component
class Registration {
  private static final Logger log = LoggerFactory.getLogger(Registration.class);
  private static final long TTL_SECONDS = 10;
  private static final long NO_LEASE = 0;

  private final Client client;
  private final ByteSequence key;
  private final ByteSequence record;
  private long lease = NO_LEASE;
  private boolean closed;

  Registration(Client client, @Value("${greeter.host}:${greeter.port}") String address) {
    this.client = client;
    key = ByteSequence.from("services/greeter/" + address, UTF_8);
    record = ByteSequence.from(JsonMapper.shared().writeValueAsBytes(Map.of("Addr", address)));
  }

  /**
   * Registers again after any failed renewal. That replaces a lost lease, and also an expired token,
   * which jetcd's own keepAlive would go on sending until the lease is lost.
   */
  @Scheduled(fixedDelay = TTL_SECONDS / 3, timeUnit = SECONDS)
  synchronized void stayRegistered() throws InterruptedException {
    if (!closed && (lease == NO_LEASE || !renew())) {
      register();
    }
  }

  private boolean renew() throws InterruptedException {
    try {
      client.getLeaseClient().keepAliveOnce(lease).get(2, SECONDS);
      return true;
    } catch (ExecutionException | TimeoutException e) {
      log.warn("renewal: {}; registering again", e.toString());
      return false;
    }
  }

  private void register() throws InterruptedException {
    // A put that fails may still have moved the key, so the old lease is no longer of use.
    lease = NO_LEASE;
    try {
      long granted = client.getLeaseClient().grant(TTL_SECONDS).get(TTL_SECONDS, SECONDS).getID();
      var option = PutOption.builder().withLeaseId(granted).build();
      client.getKVClient().put(key, record, option).get(TTL_SECONDS, SECONDS);
      lease = granted;
    } catch (ExecutionException | TimeoutException e) {
      log.warn("registration: {}; retrying", e.toString());
    }
  }

  /** Spring sends this event before it stops the web server. */
  @EventListener(ContextClosedEvent.class)
  synchronized void deregister() throws InterruptedException {
    closed = true;
    try {
      client.getLeaseClient().revoke(lease).get(TTL_SECONDS, SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      log.warn("the registration is left to expire: {}", e.toString());
    }
  }
}
