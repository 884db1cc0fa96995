package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;

class StaticConfigTest {
    private static int warnings(String key, String value) {
        return StaticConfig.warnings(Map.of(key, value), 500).size();
    }

    @Test
    void warnsIfTheDefaultAssignorCanBeOutvoted() {
        String ours = BrokerAssignor.class.getName();
        assertEquals(1, warnings("group.consumer.assignors", ours + ",uniform"));
        assertEquals(0, warnings("group.consumer.assignors", "uniform," + ours));
        assertEquals(0, warnings("group.consumer.assignors", ours));
    }

    @Test
    void warnsOfOptionsThatBrokerPropertiesOverride() {
        assertEquals(1, warnings("assignkit.strategy", "range?wire=other"));
        assertEquals(1, warnings("assignkit.strategy", "plugin:p?fallback=sticky&timeout=501"));
        assertEquals(0, warnings("assignkit.strategy", "plugin:p?timeout=200"));
    }
}
