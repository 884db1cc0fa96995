package io.github.assignkit;

import static io.github.assignkit.FakeProcess.eventually;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.GroupSubscription;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.RebalanceProtocol;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;

class ClientAssignorTest {
    /** The bytes of a request's size, kind and timeout. */
    private static final int REQUEST_HEAD = 9;

    private final ClientAssignor assignor = new ClientAssignor();
    private FakeProcess process;

    @BeforeEach
    void createProcess() throws IOException {
        process = new FakeProcess();
    }

    @Test
    void followsTheProcess() throws IOException {
        process.greet("cooperative-gold", true, false);
        process.send("description", FakeProcess.memberResponse(new byte[] {1, 2}));
        process.send("response", FakeProcess.response(List.of(List.of(0), List.of(2, 3))));
        assignor.configure(process.properties("assignkit.labels", "tier=gold, zone=a", "assignkit.capacity", 3,
                "assignkit.conversion", "refuse"));
        assertEquals(List.of("serve", "--strategy", "fake"), process.lines("arguments"));
        byte[] described = process.bytes("described");
        assertArrayEquals(new Output().int32(2).string("tier=gold").string("zone=a").int32(3).string("refuse")
                .string("").int32(0).toArray(), Arrays.copyOfRange(described, REQUEST_HEAD, described.length));
        assertEquals("cooperative-gold", assignor.name());
        assertTrue(assignor.supportedProtocols().contains(RebalanceProtocol.COOPERATIVE));
        assertEquals(ByteBuffer.wrap(new byte[] {1, 2}), assignor.subscriptionUserData(Set.of()));
        assertEquals("{a=[orders-0], b=[orders-2, orders-3]}", assign(assignor, member(1, 0, 1), member(1)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"cat refusal", "exit 1"})
    void failedJoinKeepsTheUserData(String failure) throws IOException {
        process.greet("cooperative-fake", true, true);
        assignor.configure(process.properties());

        byte[] supplied = "supplied".getBytes(StandardCharsets.UTF_8);
        process.send("response", FakeProcess.memberResponse(supplied));
        assertEquals(ByteBuffer.wrap(supplied), assignor.subscriptionUserData(Set.of()));

        process.send("refusal", new Output().string("no data"));
        process.on("request", "grep -c supplied request >>repeated; " + failure);
        assertEquals(ByteBuffer.wrap(supplied), assignor.subscriptionUserData(Set.of()));
        assertEquals("1", process.lines("repeated").get(0));
    }

    @Test
    void constructionFailsWithTheMessageOfTheProcess() throws IOException {
        process.on("start", "echo 'gold.yaml: no such file' >&2; exit 2");
        String message = assertThrows(ConfigException.class, () -> assignor.configure(process.properties()))
                .getMessage();
        assertTrue(message.contains("gold.yaml: no such file"), message);
        process.on("start", "");
        assignor.configure(process.properties());
        assertEquals("cooperative-fake", assignor.name());
    }

    @Test
    void moveWithoutRevocationFallsBackAndAsksForARebalance() throws Exception {
        process.send("response", FakeProcess.response(List.of(List.of(0), List.of(1, 2, 3))));
        assignor.configure(process.properties("group.id", "billing"));
        assertFalse(ClientAssignor.shouldRebalance("billing"));
        assertEquals("{a=[orders-0, orders-1], b=[]}", assign(assignor, member(1, 0, 1), member(1)));
        give(assignor, 0, 1);
        eventually("the request is repeated", () -> process.lines("pids").size() > 2);
        assertFalse(ClientAssignor.shouldRebalance("billing"), "the process still fails");
        process.send("response", FakeProcess.response(List.of(List.of(0), List.of(2, 3))));
        eventually("a rebalance is due", () -> ClientAssignor.shouldRebalance("billing"));
        assertFalse(ClientAssignor.shouldRebalance("billing"));
    }

    @Test
    void fallbackPlacesNothingThatIsStillHeld() throws IOException {
        process.send("response", new Output().string("bad rule"));
        assignor.configure(process.properties("assignkit.unowned", "place"));
        assertEquals("{a=[orders-0], b=[orders-2], c=[orders-3]}",
                assign(assignor, member(5, 0, 1, 7), member(5, 1, 2), member(4, 0)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"sticky", "gold"})
    void eagerMembersKeepTheirLastAssignment(String protocol) throws IOException {
        process.greet(protocol, false, false);
        process.send("response", new Output().string("bad rule"));
        assignor.configure(process.properties());
        assertEquals(List.of(RebalanceProtocol.EAGER), assignor.supportedProtocols());
        Subscription foreign = new Subscription(List.of("orders"), ByteBuffer.wrap(new byte[] {9, 9, 9, 9, 9}));
        assertEquals("{a=[orders-1, orders-3], b=[]}", assign(assignor, rejoin(assignor, 1, 3), foreign));
    }

    @Test
    void eagerConsumerOfACooperativeStrategyKeepsWhatNobodyHolds() throws IOException {
        process.send("response", new Output().string("bad rule"));
        assignor.configure(process.properties("partition.assignment.strategy", "ClientAssignor,RangeAssignor"));
        assertEquals("{a=[orders-1], b=[orders-3]}", assign(assignor, rejoin(assignor, 1, 3), member(2, 3)));
    }

    @Test
    void processOfVersion1FailsTheConstruction() throws IOException {
        ByteBuffer greeting = WireTest.sample("greeting-v1");
        process.send("greeting", new Output().raw(Wire.take(greeting, greeting.remaining())));
        String message = assertThrows(ConfigException.class, () -> assignor.configure(process.properties()))
                .getMessage();
        assertTrue(message.endsWith("assignctl has version 1 of the pipe protocol, and assignkit-assignor.jar has "
                + "version 2; upgrade assignctl to the jar's release"), message);
    }

    @Test
    void refusedDescriptionFailsTheConstruction() throws IOException {
        process.send("description", new Output().string("bad label"));
        String message = assertThrows(ConfigException.class, () -> assignor.configure(process.properties()))
                .getMessage();
        assertTrue(message.endsWith("bad label"), message);
    }

    @Test
    void stickyUserDataIsKafkas() throws IOException {
        process.greet("sticky", false, false);
        assignor.configure(process.properties());
        assertEquals(rejoin(new StickyAssignor(), 1, 3).userData(), rejoin(assignor, 1, 3).userData());
    }

    @Test
    void processEndsWithItsLastConsumer() throws Exception {
        new ClientAssignor().configure(process.properties());
        String pid = process.lines("pids").get(0);
        eventually("the process ends", () -> {
            System.gc();
            return !FakeProcess.running(pid);
        });
    }

    @Test
    void loadsWithoutTheBrokersApi() throws Exception {
        URL[] path = Stream.of(ClientAssignor.class, Cluster.class, Logger.class)
                .map(type -> type.getProtectionDomain().getCodeSource().getLocation()).toArray(URL[]::new);
        // The loader stays open, because the supervisor's thread may still load
        // classes.
        ClassLoader loader = new URLClassLoader(path, ClassLoader.getPlatformClassLoader());
        Class<?> type = loader.loadClass(ClientAssignor.class.getName());
        Object isolated = type.getConstructor().newInstance();
        type.getMethod("configure", Map.class).invoke(isolated, process.properties());
        assertEquals("cooperative-fake", type.getMethod("name").invoke(isolated));
    }

    /** Assigns four partitions of "orders" to members a, b and so on. */
    static String assign(ClientAssignor leader, Subscription... members) {
        Node[] nodes = {new Node(1, "localhost", 1, "r1")};
        List<PartitionInfo> partitions = Stream.of(0, 1, 2, 3)
                .map(number -> new PartitionInfo("orders", number, nodes[0], nodes, nodes)).toList();
        Map<String, Subscription> subscriptions = new TreeMap<>();
        for (Subscription member : members) {
            subscriptions.put(Character.toString('a' + subscriptions.size()), member);
        }
        Map<String, List<TopicPartition>> result = new TreeMap<>();
        leader.assign(new Cluster("test", List.of(nodes), partitions, Set.of(), Set.of()),
                new GroupSubscription(subscriptions))
                .groupAssignment().forEach((id, assignment) -> result.put(id, assignment.partitions()));
        return result.toString();
    }

    /** Gives an eager member partitions and returns its next subscription. */
    static Subscription rejoin(ConsumerPartitionAssignor member, int... owned) {
        give(member, owned);
        return new Subscription(List.of("orders"), member.subscriptionUserData(Set.of("orders")));
    }

    @SuppressWarnings("removal") // only Kafka is meant to create the metadata
    private static void give(ConsumerPartitionAssignor member, int... owned) {
        member.onAssignment(new Assignment(orders(owned)), new ConsumerGroupMetadata("g", 7, "m", Optional.empty()));
    }

    static Subscription member(int generation, int... owned) {
        return new Subscription(List.of("orders", "missing"), null, orders(owned), generation, Optional.empty());
    }

    private static List<TopicPartition> orders(int... numbers) {
        List<TopicPartition> partitions = new ArrayList<>();
        Arrays.stream(numbers).forEach(number -> partitions.add(new TopicPartition("orders", number)));
        return partitions;
    }
}
