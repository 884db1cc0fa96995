package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.assignkit.Group.Side;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.config.ConfigException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AllowlistTest {
    private static final Map<String, String> ENTRIES = Map.of("assignkit.allowed.strategy", "sticky",
            "assignkit.allowed.strategy.2", "range", "assignkit.allowed.command.config", "client.properties");

    private final Map<String, Object> properties = new HashMap<>(Map.of("assignkit.strategy", "sticky",
            "assignkit.command.config", "client.properties", "assignkit.timeout.ms", 100));

    @BeforeEach
    void allow() {
        ENTRIES.forEach(System::setProperty);
    }

    @AfterEach
    void clear() {
        ENTRIES.keySet().forEach(System::clearProperty);
    }

    @ParameterizedTest
    @ValueSource(strings = {"sticky", "range", "range "})
    void listedValueIsUsed(String strategy) {
        properties.put("assignkit.strategy", strategy);
        assertEquals(strategy.trim(), Settings.parse(Side.BROKER, properties).command().get(3));
    }

    @ParameterizedTest
    @ValueSource(strings = {"command", "strategy", "members", "brokers", "command.config"})
    void otherValueIsRejected(String name) {
        assertRejected(name, "other");
        assertRejected(name, null);
    }

    @Test
    void entryCoversOneProperty() {
        assertRejected("command", "client.properties");
    }

    private void assertRejected(String name, String value) {
        properties.put("assignkit." + name, value);
        String message = assertThrows(ConfigException.class, () -> Settings.parse(Side.BROKER, properties))
                .getMessage();
        assertTrue(message.contains("-Dassignkit.allowed." + name + "=VALUE"), message);
    }
}
