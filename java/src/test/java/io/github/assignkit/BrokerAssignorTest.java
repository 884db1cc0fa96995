package io.github.assignkit;

import static io.github.assignkit.FakeProcess.eventually;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BrokerAssignorTest {
    private static final long BREAKER_PAUSE_MS = 2000;
    private static final Uuid ORDERS = new Uuid(1, 1);
    private static final Uuid PAYMENTS = new Uuid(1, 2);
    private static final Uuid DELETED = new Uuid(1, 3);
    private static final Object KEPT = Map.of("a", Map.of(ORDERS, Set.of(0, 1)), "b", Map.of());
    private static final Object ASSIGNED = Map.of("a", Map.of(ORDERS, Set.of(0)), "b", Map.of(ORDERS, Set.of(1, 2)));

    private final BrokerAssignor assignor = new BrokerAssignor();
    private final Spec group = new Spec(Map.of(ORDERS, 3))
            .member("a", Set.of(ORDERS), Map.of(ORDERS, Set.of(0, 1))).member("b", Set.of(ORDERS), Map.of());
    private FakeProcess process;

    @BeforeEach
    void createProcess() throws IOException {
        process = new FakeProcess();
        process.send("response", FakeProcess.response(List.of(List.of(0), List.of(1, 2))));
    }

    @Test
    void instancesShareOneProcess() throws IOException {
        Map<String, Object> properties = properties("assignkit.name", "uniform", "assignkit.members", "a b",
                "assignkit.brokers", "one,two", "assignkit.command.config", "client.properties");
        BrokerAssignor second = new BrokerAssignor();
        assignor.configure(properties);
        second.configure(properties);
        assertEquals(ASSIGNED, group.assignWith(assignor));
        assertEquals(ASSIGNED, group.assignWith(second));
        assertEquals("uniform", assignor.name());
        assertEquals(1, process.lines("pids").size());
        assertEquals(List.of("serve", "--strategy", "fake", "--member-table", "a b", "--brokers", "one,two",
                "--command-config", "client.properties"), process.lines("arguments"));
    }

    @Test
    void killedProcessIsReplacedWithoutARequest() throws Exception {
        assignor.configure(properties());
        assertEquals(ASSIGNED, group.assignWith(assignor));
        ProcessHandle.of(Long.parseLong(process.lines("pids").get(0))).orElseThrow().destroyForcibly();
        eventually("it restarts", () -> process.lines("pids").size() == 2);
        assertEquals(ASSIGNED, group.assignWith(assignor));
    }

    @Test
    void requestIsRepeatedOnceAfterACrash() throws IOException {
        process.on("request", "[ -e crashed ] || { : >crashed; exit 1; }; cat response");
        assignor.configure(properties());
        assertEquals(ASSIGNED, group.assignWith(assignor));
        process.on("request", "exit 1");
        assertEquals(KEPT, group.assignWith(assignor));
        assertEquals(4, process.lines("requests").size());
    }

    @ParameterizedTest
    @ValueSource(strings = {"echo nonsense", "printf '\\377\\377\\377\\377'", "printf '\\001\\0\\0\\0'",
        "printf '\\0\\0\\0\\004\\177\\377\\377\\377'"})
    void nonsenseReplacesTheProcessAtOnce(String script) throws Exception {
        process.on("request", script);
        assignor.configure(properties());
        long start = System.nanoTime();
        assertEquals(KEPT, group.assignWith(assignor));
        assertTrue(millisSince(start) < 10_000, "waited for the timeout");
        process.on("request", FakeProcess.RESPOND);
        assertEquals(ASSIGNED, group.assignWith(assignor));
        eventually("the first process ends", () -> !FakeProcess.running(process.lines("pids").get(0)));
    }

    @Test
    void hungProcessHoldsNoThreadBeyondTheDeadline() throws Exception {
        assignor.configure(properties("assignkit.timeout.ms", 1000));
        eventually("it responds", () -> group.assignWith(assignor).equals(ASSIGNED));
        List<String> pids = process.lines("pids");
        process.on("request", FakeProcess.HANG);
        Callable<Object> call = () -> group.assignWith(assignor);
        ExecutorService coordinators = Executors.newCachedThreadPool();
        long start = System.nanoTime();
        for (Future<Object> result : coordinators.invokeAll(Collections.nCopies(8, call))) {
            assertEquals(KEPT, result.get());
        }
        coordinators.shutdown();
        assertTrue(millisSince(start) < 7000, "calls waited for each other");
        eventually("it is killed with its child", () -> pids.stream().noneMatch(FakeProcess::running)
                && !FakeProcess.running(process.lines("children").get(0)));
    }

    @Test
    void deadlinesOfGroupsOnOneThreadDoNotAddUp() throws Exception {
        assignor.configure(properties("assignkit.timeout.ms", 1000));
        eventually("it responds", () -> group.assignWith(assignor).equals(ASSIGNED));
        process.on("request", FakeProcess.HANG);
        long start = System.nanoTime();
        for (int i = 0; i < 3; i++) {
            assertEquals(KEPT, group.assignWith(assignor));
        }
        // Only a stalled machine outlasts the deadline and the breaker's pause.
        long probes = millisSince(start) / (1000 + BREAKER_PAUSE_MS);
        assertTrue(process.lines("children").size() <= 1 + probes, "too many requests met a hung process");
    }

    @Test
    void blockedWriteEndsAtTheDeadline() throws Exception {
        process.on("ready", FakeProcess.HANG);
        assignor.configure(properties("assignkit.timeout.ms", 500));
        eventually("it hangs", () -> !process.lines("children").isEmpty());
        Spec large = new Spec(Map.of(ORDERS, 1000), "r".repeat(1000)).member("a", Set.of(ORDERS), Map.of());
        process.on("ready", "");
        long start = System.nanoTime();
        assertEquals(Map.of("a", Map.of()), large.assignWith(assignor));
        assertTrue(millisSince(start) < 20_000, "waited for the hung process");
        eventually("it recovers", () -> group.assignWith(assignor).equals(ASSIGNED));
    }

    @Test
    void breakerStopsAskingAndProbesLater() throws Exception {
        process.on("request", "echo nonsense");
        assignor.configure(properties());
        long start = System.nanoTime();
        for (int i = 0; i < 10; i++) {
            assertEquals(KEPT, group.assignWith(assignor));
        }
        int requests = process.lines("requests").size();
        assertTrue(requests >= 3 && requests <= 3 + millisSince(start) / BREAKER_PAUSE_MS, requests + " requests");
        process.on("request", FakeProcess.RESPOND);
        eventually("it recovers", () -> group.assignWith(assignor).equals(ASSIGNED));
    }

    @Test
    void oneGroupsErrorsDoNotAffectOthers() throws IOException {
        process.send("error", new Output().string("bad rule"));
        process.on("request", "cat error");
        assignor.configure(properties());
        for (int i = 0; i < 5; i++) {
            assertEquals(KEPT, group.assignWith(assignor));
        }
        process.on("request", FakeProcess.RESPOND);
        assertEquals(ASSIGNED, group.assignWith(assignor));
        assertEquals(1, process.lines("pids").size());
    }

    @Test
    void slowErrorsOpenTheBreaker() throws Exception {
        assignor.configure(properties("assignkit.timeout.ms", 600));
        eventually("it responds", () -> group.assignWith(assignor).equals(ASSIGNED));
        process.send("error", new Output().string("the plugin timed out"));
        process.on("request", "sleep 0.25; cat error");
        int before = process.lines("requests").size();
        long start = System.nanoTime();
        for (int i = 0; i < 5; i++) {
            assertEquals(KEPT, group.assignWith(assignor));
        }
        assertTrue(process.lines("requests").size() - before <= 3 + millisSince(start) / BREAKER_PAUSE_MS);
    }

    @Test
    void processThatNeverGreetsDelaysOnlyTheFirstCalls() throws Exception {
        process.on("start", "cat >/dev/null");
        assignor.configure(properties("assignkit.timeout.ms", 200));
        int delayed = 0;
        for (int i = 0; i < 50; i++) {
            long start = System.nanoTime();
            assertEquals(KEPT, group.assignWith(assignor));
            delayed += millisSince(start) >= 100 ? 1 : 0;
        }
        assertTrue(delayed < 15, delayed + " calls were delayed");
    }

    @Test
    void processThatCannotStartIsRetried() throws Exception {
        process.on("start", "exit 2");
        assignor.configure(properties());
        assertEquals(KEPT, group.assignWith(assignor));
        process.on("start", "");
        eventually("it recovers", () -> group.assignWith(assignor).equals(ASSIGNED));
    }

    @Test
    void fallbackDropsInvalidClaimsAndPlacesOnRequest() {
        Spec spec = new Spec(Map.of(ORDERS, 4, PAYMENTS, 1))
                .member("a", Set.of(ORDERS, DELETED),
                        Map.of(ORDERS, Set.of(0, 1, 2, 9), PAYMENTS, Set.of(0), DELETED, Set.of(0)))
                .member("b", Set.of(ORDERS, PAYMENTS), Map.of(ORDERS, Set.of(2)));
        assignor.configure(properties("assignkit.command", "/missing/assignctl"));
        assertEquals(KEPT, spec.assignWith(assignor));
        BrokerAssignor placing = new BrokerAssignor();
        placing.configure(properties("assignkit.command", "/missing/assignctl", "assignkit.unowned", "place"));
        assertEquals(Map.of("a", Map.of(ORDERS, Set.of(0, 1)), "b", Map.of(ORDERS, Set.of(2, 3), PAYMENTS, Set.of(0))),
                spec.assignWith(placing));
    }

    @Test
    void neverThrows() {
        assignor.configure(properties());
        assertEquals(KEPT, Spec.targets(assignor.assign(group, null)));
        assertEquals(Map.of(), new Spec(Map.of()).assignWith(assignor));
    }

    @ParameterizedTest
    @ValueSource(strings = {"assignkit.unowned", "assignkit.timeout.ms", "assignkit.labels", "assignkit.stratgy"})
    void invalidPropertyIsNamed(String key) {
        String message = assertThrows(ConfigException.class, () -> assignor.configure(properties(key, "x")))
                .getMessage();
        assertTrue(message.contains(key), message);
    }

    @Test
    void eachNodeKeepsItsFirstSettings() throws IOException {
        new BrokerAssignor().configure(properties("node.id", "1", "assignkit.name", "first"));
        assignor.configure(properties("node.id", "1", "assignkit.name", "second", "assignkit.command", "/missing"));
        assertEquals("first", assignor.name());
        assertEquals(ASSIGNED, group.assignWith(assignor));
        assignor.configure(properties("node.id", "2", "assignkit.name", "second"));
        assertEquals("second", assignor.name());
    }

    @Test
    void topicNamesNeedASource() {
        String message = assertThrows(ConfigException.class, () -> assignor.configure(process.properties()))
                .getMessage();
        assertTrue(message.contains("assignkit.brokers"), message);
    }

    private Map<String, Object> properties(Object... more) {
        Map<String, Object> properties = process.properties(more);
        properties.putIfAbsent("assignkit.brokers", "unused");
        return properties;
    }

    private static long millisSince(long start) {
        return (System.nanoTime() - start) / 1_000_000;
    }
}
