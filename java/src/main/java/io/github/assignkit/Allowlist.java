package io.github.assignkit;

import java.lang.management.ManagementFactory;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.management.MalformedObjectNameException;
import javax.management.ObjectName;
import org.apache.kafka.common.config.ConfigException;

/**
 * The values that system properties allow for assignkit.* properties.
 *
 * <p>In a Kafka Connect worker, a connector's configuration reaches consumers
 * as overrides or through the connector's own code. An assignor cannot tell
 * those values from the worker's, but no connector configuration sets a system
 * property. The allowlist applies in a worker, and wherever it has an entry.
 */
final class Allowlist {
    private static final String PREFIX = "assignkit.allowed.";
    /** The properties that cannot name a program, a file or an address. */
    private static final Set<String> UNRESTRICTED =
            Set.of("conversion", "timeout.ms", "unowned", "labels", "capacity", "name");

    private Allowlist() { }

    /** Throws ConfigException unless the property assignkit.NAME may have the value. */
    static void check(String name, Object value) {
        if (UNRESTRICTED.contains(name) || !applies()) {
            return;
        }
        boolean allowed = entries().filter(key -> key.matches(Pattern.quote(PREFIX + name) + "(\\.\\d+)?"))
                .map(System::getProperty).anyMatch(String.valueOf(value).trim()::equals);
        if (!allowed) {
            // A config provider may have put a secret into the value.
            throw new ConfigException("This JVM does not allow the value of assignkit." + name + ", which a Kafka "
                    + "Connect connector could have chosen. If you trust the value, start the JVM with -D" + PREFIX
                    + name + "=VALUE, for example through KAFKA_OPTS");
        }
    }

    static boolean applies() {
        return entries().findAny().isPresent() || inConnectWorker();
    }

    private static Stream<String> entries() {
        return System.getProperties().stringPropertyNames().stream().filter(key -> key.startsWith(PREFIX));
    }

    /**
     * Looks for a worker's MBeans. It registers one before it runs a connector,
     * whatever its metric reporters are. The class path is no evidence: Kafka's
     * console consumer has Connect's classes too.
     */
    private static boolean inConnectWorker() {
        try {
            return !ManagementFactory.getPlatformMBeanServer()
                    .queryNames(new ObjectName("kafka.connect:type=app-info,*"), null).isEmpty();
        } catch (MalformedObjectNameException e) {
            throw new IllegalStateException(e);
        }
    }
}
