package io.github.assignkit;

import io.github.assignkit.Group.Side;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.Importance;
import org.apache.kafka.common.config.ConfigDef.Range;
import org.apache.kafka.common.config.ConfigDef.Type;
import org.apache.kafka.common.config.ConfigDef.ValidString;
import org.apache.kafka.common.config.ConfigDef.Validator;
import org.apache.kafka.common.config.ConfigException;

/** The assignkit.* properties of a consumer or a broker. Assignors with equal settings share a process. */
record Settings(List<String> command, Duration timeout, boolean placeUnowned, String name, Resources resources) {
    static final String DEFAULT_NAME = "assignkit";
    private static final String PREFIX = "assignkit.";

    /** Throws ConfigException for a missing, invalid, unknown or disallowed property. */
    static Settings parse(Side side, Map<String, ?> properties) {
        ConfigDef definition = definition(side);
        for (String key : properties.keySet()) {
            if (key.startsWith(PREFIX) && !definition.names().contains(key)) {
                throw new ConfigException("Unknown property " + key + "; this assignor takes "
                        + new TreeSet<>(definition.names()));
            }
        }
        definition.names().stream().filter(properties::containsKey)
                .forEach(key -> Allowlist.check(key.substring(PREFIX.length()), properties.get(key)));
        Map<String, Object> values = definition.parse(properties);
        if (side == Side.BROKER && values.get(PREFIX + "brokers") == null
                && values.get(PREFIX + "command.config") == null) {
            throw new ConfigException("Set assignkit.brokers or assignkit.command.config to look up topic names");
        }
        List<String> command = new ArrayList<>(List.of((String) values.get(PREFIX + "command"), "serve"));
        addFlag(command, "--strategy", values.get(PREFIX + "strategy"));
        addFlag(command, "--member-table", values.get(PREFIX + "members"));
        addFlag(command, "--brokers", values.get(PREFIX + "brokers"));
        addFlag(command, "--command-config", values.get(PREFIX + "command.config"));
        return new Settings(List.copyOf(command), Duration.ofMillis((Integer) values.get(PREFIX + "timeout.ms")),
                "place".equals(values.get(PREFIX + "unowned")), (String) values.get(PREFIX + "name"),
                Resources.of(command));
    }

    /** Returns the properties that may differ between consumers that share an assignctl process. */
    static Self self(Map<String, ?> properties) {
        Map<String, Object> values = definition(Side.CLIENT).parse(properties);
        return new Self(values.get(PREFIX + "labels") instanceof List<?> labels
                ? labels.stream().map(String::valueOf).toList() : List.of(),
                values.get(PREFIX + "capacity") instanceof Integer capacity ? capacity : 1,
                (String) values.get(PREFIX + "conversion"),
                properties.get("client.rack") instanceof String rack ? rack.trim() : "");
    }

    private static ConfigDef definition(Side side) {
        Validator text = new ConfigDef.NonEmptyString();
        ConfigDef all = new ConfigDef();
        define(all, "command", Type.STRING, "assignctl", text);
        define(all, "strategy", Type.STRING, ConfigDef.NO_DEFAULT_VALUE, text);
        define(all, "members", Type.STRING, null, text);
        define(all, "timeout.ms", Type.INT, side == Side.BROKER ? 500 : 5000, Range.atLeast(10));
        define(all, "unowned", Type.STRING, "leave", ValidString.in("leave", "place"));
        if (side == Side.BROKER) {
            define(all, "name", Type.STRING, DEFAULT_NAME, text);
            define(all, "brokers", Type.STRING, null, text);
            define(all, "command.config", Type.STRING, null, text);
        } else {
            define(all, "labels", Type.LIST, null, null);
            define(all, "capacity", Type.INT, null, null);
            define(all, "conversion", Type.STRING, "auto", ValidString.in("auto", "allow", "refuse"));
        }
        return all;
    }

    private static void define(ConfigDef all, String key, Type type, Object initial, Validator validator) {
        all.define(PREFIX + key, type, initial, validator, Importance.MEDIUM, "");
    }

    private static void addFlag(List<String> command, String flag, Object value) {
        if (value != null) {
            command.add(flag);
            command.add(value.toString());
        }
    }
}
