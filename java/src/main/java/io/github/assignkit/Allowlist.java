package io.github.assignkit;

import java.lang.management.ManagementFactory;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.management.MalformedObjectNameException;
import javax.management.ObjectName;
import org.apache.kafka.common.config.ConfigException;

/**
 * Restricts assignkit.* properties to values that are listed in system
 * properties.
 *
 * <p>In a Kafka Connect worker, a connector can configure consumers through
 * overrides or its own code. An assignor cannot distinguish those values from
 * the worker's. A connector's configuration cannot set system properties, so
 * they can be trusted. The allowlist applies in every Connect worker, and in
 * any other JVM that defines an entry.
 *
 * <p>It covers {@code assignkit.command}, {@code assignkit.strategy} and {@code
 * assignkit.members} for every consumer in the JVM, including those that
 * connectors create. For {@link BrokerAssignor}, it also covers {@code
 * assignkit.brokers} and {@code assignkit.command.config}. An unset property
 * needs no entry, and the other properties may be set freely. A value that is
 * not listed fails the consumer's constructor.
 *
 * <p>Under an allowlist, only the jar's own class loader is searched for a
 * {@code classpath:} file.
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
            // Do not print the value, as a config provider may have put a
            // secret into it.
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
     * Detects a Connect worker by its MBeans. A worker registers an MBean
     * before it runs a connector, whatever its metric reporters are. Checking
     * the class path would not work, because Kafka's console consumer has
     * Connect's classes too.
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
