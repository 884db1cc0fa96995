package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.GroupAssignment;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures assignment time for 1,000 members and 10,000 partitions in 100
 * topics and three racks. A tenth of the members have the label tier=gold, and
 * a tenth have capacity 3. The script java/benchmark runs this class.
 */
class Benchmark {
    private static final int MEMBERS = 1000;
    private static final int TOPICS = 100;
    private static final int PARTITIONS = 100;
    private static final int CALLS = 100;
    private static final Uuid PAYMENTS = new Uuid(1, 0);

    private final Map<Uuid, Integer> topics = new HashMap<>();
    private final StringBuilder table = new StringBuilder("""
            | Assignor | Change | First call | Median | 95th percentile | Maximum |
            |---|---|--:|--:|--:|--:|
            """);

    @Test
    void run(@TempDir Path dir) throws IOException {
        Map<Uuid, String> names = new HashMap<>();
        for (int i = 0; i < TOPICS; i++) {
            names.put(new Uuid(1, i), i == 0 ? "payments" : "topic-" + i);
            topics.put(new Uuid(1, i), PARTITIONS);
        }
        try (FakeBroker broker = new FakeBroker(names)) {
            BrokerAssignor ours = broker.assignor(dir);
            // A broker starts the process long before the first call.
            group(1, Map.of()).assignWith(ours);
            for (PartitionAssignor assignor : new PartitionAssignor[] {ours, new UniformAssignor()}) {
                measure(assignor, "new group", group(MEMBERS, Map.of()));
                Spec before = group(MEMBERS - 1, Map.of());
                measure(assignor, "one member joins", group(MEMBERS, before.assignWith(assignor)));
            }
        }
        Files.writeString(Path.of("target", "benchmark.md"), table);
    }

    private Spec group(int members, Map<String, Map<Uuid, Set<Integer>>> targets) {
        Spec group = new Spec(topics, "a", "b", "c");
        for (int i = 0; i < members; i++) {
            String id = (i % 10 == 0 ? "gold-" : i % 10 == 1 ? "large-" : "plain-") + i;
            group.member(id, topics.keySet(), targets.getOrDefault(id, Map.of()));
        }
        return group;
    }

    /** Times every call, with no warm-up for the JIT compiler. */
    private void measure(PartitionAssignor assignor, String change, Spec group) {
        double[] millis = new double[CALLS];
        for (int i = 0; i < CALLS; i++) {
            long start = System.nanoTime();
            GroupAssignment assignment = assignor.assign(group, group);
            millis[i] = (System.nanoTime() - start) / 1e6;
            check(assignment, assignor instanceof BrokerAssignor);
        }
        double first = millis[0];
        Arrays.sort(millis);
        table.append(String.format(Locale.ROOT, "| `%s` | %s | %.1f ms | %.1f ms | %.1f ms | %.1f ms |%n",
                assignor.name(), change, first, millis[CALLS / 2], millis[CALLS * 95 / 100 - 1], millis[CALLS - 1]));
    }

    /** Fails if the fallback made the assignment, because its timing would be meaningless. */
    private static void check(GroupAssignment assignment, boolean gold) {
        assertEquals(TOPICS * PARTITIONS, assignment.members().values().stream()
                .flatMap(target -> target.partitions().values().stream()).mapToInt(Set::size).sum());
        assignment.members().forEach((id, target) -> {
            assertTrue(!target.partitions().isEmpty(), id);
            assertTrue(!gold || id.startsWith("gold-") || !target.partitions().containsKey(PAYMENTS), id);
        });
    }
}
