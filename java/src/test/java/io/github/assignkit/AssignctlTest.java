package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Tests with the real process: pass -Dassignctl=PATH to Maven. */
@EnabledIfSystemProperty(named = "assignctl", matches = ".+")
class AssignctlTest {
    private static final Uuid ORDERS = new Uuid(1, 1);
    private static final Uuid PAYMENTS = new Uuid(1, 2);

    @TempDir
    Path dir;

    @Test
    void brokerFollowsRulesAndMemberTable() throws IOException {
        Set<Uuid> both = Set.of(ORDERS, PAYMENTS);
        Spec group = new Spec(Map.of(ORDERS, 8, PAYMENTS, 2))
                .member("gold-1", both, Map.of()).member("large-1", both, Map.of(PAYMENTS, Set.of(0)))
                .member("plain-1", both, Map.of(ORDERS, Set.of(3, 4)));
        try (FakeBroker broker = new FakeBroker(Map.of(ORDERS, "orders", PAYMENTS, "payments"))) {
            assertEquals(Map.of("gold-1", Map.of(PAYMENTS, Set.of(0, 1)), "plain-1", Map.of(ORDERS, Set.of(3, 4)),
                    "large-1", Map.of(ORDERS, Set.of(0, 1, 2, 5, 6, 7))), group.assignWith(broker.assignor(dir)));
        }
    }

    @Test
    void leaderReadsCapacityAndLastAssignmentOfEagerMembers() throws IOException {
        String strategy = "rules:" + Files.writeString(dir.resolve("gold.yaml"), FakeBroker.RULES);
        ClientAssignor large = client(strategy, 3);
        assertEquals("{a=[orders-0, orders-1, orders-3], b=[orders-2]}", ClientAssignorTest.assign(large,
                ClientAssignorTest.rejoin(large, 3), ClientAssignorTest.rejoin(client(strategy, 1), 2)));
    }

    @Test
    void leaderReportsRacks() throws IOException {
        Path rules = Files.writeString(dir.resolve("r.yaml"), "{name: r, eligible: member.rack in partition.racks}");
        Subscription far = new Subscription(List.of("orders"), null, List.of(), -1, Optional.of("r2"));
        Subscription near = new Subscription(List.of("orders"), null, List.of(), -1, Optional.of("r1"));
        assertEquals("{a=[], b=[orders-0, orders-1, orders-2, orders-3]}",
                ClientAssignorTest.assign(client("rules:" + rules, 1), far, near));
    }

    @Test
    void leaderWithholdsWhatAStaleMemberClaims() throws IOException {
        String strategy = "rules:" + Files.writeString(dir.resolve("gold.yaml"), FakeBroker.RULES) + "?cooperative";
        Subscription current = ClientAssignorTest.member(5, 0);
        String assignment = ClientAssignorTest.assign(client(strategy, 1), current,
                ClientAssignorTest.member(2, 0, 1, 2, 3), ClientAssignorTest.member(5), ClientAssignorTest.member(5));
        assertTrue(assignment.matches("\\{a=\\[orders-0], b=\\[(orders-\\d)?], c=\\[], d=\\[]}"), assignment);
    }

    @Test
    void badRulesFailTheConsumersConstructor() throws IOException {
        try (FakeBroker broker = new FakeBroker(Map.of())) {
            Map<String, Object> properties = Map.of("bootstrap.servers", broker.address(), "group.id", "g",
                    "partition.assignment.strategy", List.of(ClientAssignor.class.getName()),
                    "assignkit.command", System.getProperty("assignctl"),
                    "assignkit.strategy", "rules:" + dir.resolve("missing.yaml"));
            String message = assertThrows(KafkaException.class, () -> new KafkaConsumer<>(properties,
                    new StringDeserializer(), new StringDeserializer()).close()).getCause().getMessage();
            assertTrue(message.contains("no such file"), message);
        }
    }

    @Test
    void consumersShareAProcessUntilTheLastCloses() throws Exception {
        FakeProcess wrapper = new FakeProcess();
        wrapper.on("start", "exec '" + System.getProperty("assignctl") + "' \"$@\"");
        List<KafkaConsumer<String, String>> consumers = new ArrayList<>();
        try (FakeBroker broker = new FakeBroker(Map.of())) {
            for (int i = 0; i < 12; i++) {
                consumers.add(new KafkaConsumer<>(wrapper.properties("bootstrap.servers", broker.address(),
                        "group.id", "a:b", "partition.assignment.strategy", List.of(ClientAssignor.class.getName()),
                        "enable.auto.commit", false, "assignkit.strategy", "range", "assignkit.labels", "n=" + i),
                        new StringDeserializer(), new StringDeserializer()));
            }
            String pid = wrapper.lines("pids").get(0);
            for (var consumer : consumers) {
                assertTrue(FakeProcess.running(pid));
                consumer.close();
            }
            FakeProcess.eventually("the process ends", () -> !FakeProcess.running(pid));
            assertEquals(List.of(pid), wrapper.lines("pids"), consumers.size() + " consumers, still reachable");
        }
    }

    @Test
    void rulesAndTableComeFromTheClassPath() throws IOException {
        Files.writeString(dir.resolve("r.yaml"), "{name: r, eligible: member.labels.tier == 'gold'}");
        Files.writeString(dir.resolve("m.yaml"), "members: [{rack: r1, labels: {tier: gold}}]");
        String command = System.getProperty("assignctl");
        Map<String, String> values = Map.of(
                "command", command, "strategy", "rules:classpath:r.yaml?cooperative", "members", "classpath:/m.yaml");
        Map<String, Object> properties = new FakeProcess().properties();
        values.forEach((key, value) -> properties.put("assignkit." + key, value));
        ClassLoader original = Thread.currentThread().getContextClassLoader();
        try (URLClassLoader application = new URLClassLoader(new URL[] {dir.toUri().toURL()})) {
            Thread.currentThread().setContextClassLoader(application);
            ClientAssignor assignor = new ClientAssignor();
            assignor.configure(properties);
            Subscription gold = new Subscription(List.of("orders"), null, List.of(), -1, Optional.of("r1"));
            assertEquals("{a=[], b=[orders-0, orders-1, orders-2, orders-3]}",
                    ClientAssignorTest.assign(assignor, ClientAssignorTest.member(-1), gold));

            // An allowlist disables the context class loader, which a connector
            // may control.
            values.forEach((key, value) -> System.setProperty("assignkit.allowed." + key, value));
            assertEquals("Reading classpath:r.yaml failed: no such resource",
                    assertThrows(ConfigException.class, () -> new ClientAssignor().configure(properties)).getMessage());
        } finally {
            Thread.currentThread().setContextClassLoader(original);
            values.keySet().forEach(key -> System.clearProperty("assignkit.allowed." + key));
        }
    }

    private static ClientAssignor client(String strategy, int capacity) {
        ClientAssignor assignor = new ClientAssignor();
        assignor.configure(Map.of("assignkit.command", System.getProperty("assignctl"), "assignkit.strategy", strategy,
                "assignkit.labels", "tier=gold", "assignkit.capacity", capacity, "assignkit.timeout.ms", 20_000));
        return assignor;
    }
}
