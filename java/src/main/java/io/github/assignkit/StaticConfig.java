package io.github.assignkit;

import io.github.assignkit.Group.Side;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The assignkit.* properties with which a broker started.
 *
 * <p>Kafka configures a new assignor whenever it validates or applies dynamic
 * configs, and merges those configs into the properties. Only the first call is
 * certain to contain just server.properties. Later calls therefore reuse the
 * first call's settings.
 */
final class StaticConfig {
    private static final Logger LOG = LoggerFactory.getLogger(StaticConfig.class);
    private static final Pattern KEY = Pattern.compile("(listener\\.name\\.[^.]*\\.)?assignkit\\.");
    /** Each broker's config, by node.id, which cannot change. A test may run several brokers in one JVM. */
    private static final Map<String, StaticConfig> NODES = new HashMap<>();

    private final Settings settings;
    private final Map<String, String> values;
    /** The dynamic values that Kafka applied last, where they differ from the static values. */
    private Map<String, String> stored = Map.of();

    private StaticConfig(Map<String, ?> properties) {
        settings = Settings.parse(Side.BROKER, properties);
        values = select(properties);
        warnings(properties, settings.timeout().toMillis()).forEach(LOG::warn);
    }

    /** Returns warnings about valid settings that may not have the intended effect on a broker. */
    static List<String> warnings(Map<String, ?> properties, long timeoutMs) {
        List<String> warnings = new ArrayList<>();
        String[] assignors = String.valueOf(properties.get("group.consumer.assignors")).split(",");
        if (assignors.length > 1 && assignors[0].contains(BrokerAssignor.class.getName())) {
            warnings.add("One member that names another of group.consumer.assignors, as franz-go always does, can "
                    + "take its group off the policy; list only BrokerAssignor and set assignkit.name=uniform");
        }
        String strategy = String.valueOf(properties.get("assignkit.strategy"));
        if (strategy.matches(".*[?&]wire=.*")) {
            warnings.add("wire= in assignkit.strategy names only a classic protocol; a broker uses assignkit.name");
        }
        Matcher timeout = Pattern.compile("[?&]timeout=(\\d{1,18})").matcher(strategy);
        if (timeout.find() && Long.parseLong(timeout.group(1)) > timeoutMs) {
            warnings.add("timeout= in assignkit.strategy exceeds assignkit.timeout.ms, which limits each call");
        }
        return warnings;
    }

    /**
     * Returns the settings from the first call for this node.id. It throws
     * ConfigException if an Admin API request tries to override them. Overrides
     * that are already in the metadata log are only logged.
     */
    static synchronized Settings settings(Map<String, ?> properties) {
        Object node = properties.get("node.id");
        if (node == null) {
            // The caller is not a broker, since a broker always has a node.id.
            return Settings.parse(Side.BROKER, properties);
        }
        StaticConfig config = NODES.computeIfAbsent(node.toString().trim(), id -> new StaticConfig(properties));
        config.report(select(properties));
        return config.settings;
    }

    /** Reports dynamic overrides by key only, because a config provider may have put a secret into a value. */
    private void report(Map<String, String> dynamic) {
        dynamic.entrySet().removeAll(values.entrySet());
        if (inAdminRequest()) {
            // Ignore the values that are already stored. Kafka includes them in
            // every request, even a request to delete them.
            dynamic.entrySet().removeAll(stored.entrySet());
            if (!dynamic.isEmpty()) {
                throw new ConfigException("Cannot update " + dynamic.keySet() + " dynamically; "
                        + "set assignkit.* properties in server.properties and restart the broker");
            }
        } else if (!dynamic.equals(stored)) {
            // An exception would make Kafka drop all other dynamic configs too.
            stored = dynamic;
            if (!dynamic.isEmpty()) {
                LOG.error("Ignoring dynamic assignkit.* configs; remove them with kafka-configs --delete-config: "
                        + "keys={}", dynamic.keySet());
            }
        }
    }

    /**
     * Reports whether Kafka is validating an Admin API request, by inspecting
     * the call stack. The result only decides between throwing and logging. It
     * never affects the settings.
     */
    private static boolean inAdminRequest() {
        return StackWalker.getInstance().walk(
                frames -> frames.anyMatch(frame -> frame.getClassName().endsWith(".ConfigAdminManager")));
    }

    private static Map<String, String> select(Map<String, ?> properties) {
        Map<String, String> selected = new TreeMap<>();
        properties.forEach((key, value) -> {
            if (KEY.matcher(key).lookingAt()) {
                selected.put(key, String.valueOf(value));
            }
        });
        return selected;
    }
}
