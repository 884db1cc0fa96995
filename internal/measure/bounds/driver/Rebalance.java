import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.GroupSubscription;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.GroupSpec;
import org.apache.kafka.coordinator.group.api.assignor.MemberAssignment;
import org.apache.kafka.coordinator.group.api.assignor.MemberSubscription;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;

/**
 * Calls one of the jar's assignors once, as a group's leader or a broker would.
 *
 * <pre>
 * Rebalance leader GROUP ASSIGNCTL SPEC
 * Rebalance broker GROUP ASSIGNCTL SPEC BROKERS MEMBER-TABLE
 * </pre>
 *
 * <p>The file GROUP has these lines, with tabs between fields. A member names
 * topics by their index.
 *
 * <pre>
 * topic  NAME ID PARTITIONS
 * member ID INSTANCE RACK USER-DATA "TOPIC..." "TOPIC PARTITION..."...
 * </pre>
 */
public final class Rebalance implements GroupSpec, SubscribedTopicDescriber {
    private record Topic(String name, Uuid id, int partitions) { }

    private record Member(Optional<String> instanceId, Optional<String> rackId, byte[] userData,
            Set<Uuid> subscribedTopicIds, Map<Uuid, Set<Integer>> partitions)
            implements MemberSubscription, MemberAssignment { }

    private static final Node[] NODES = {new Node(0, "", 0, "a"), new Node(1, "", 0, "b"), new Node(2, "", 0, "c")};

    private final Map<Uuid, Topic> topics = new HashMap<>();
    private final Map<String, Member> members = new HashMap<>();

    public static void main(String[] args) throws Exception {
        Rebalance group = new Rebalance(Files.readAllLines(Path.of(args[1])));
        Map<String, Object> properties = new HashMap<>(Map.of("group.id", "billing", "assignkit.command", args[2],
                "assignkit.strategy", args[3], "assignkit.timeout.ms", 60_000));
        if (args[0].equals("leader")) {
            group.assignAsLeader(create("ClientAssignor", properties));
        } else {
            properties.putAll(Map.of("assignkit.brokers", args[4], "assignkit.members", args[5]));
            group.assignAsBroker(create("BrokerAssignor", properties));
        }
    }

    private Rebalance(List<String> lines) {
        List<Uuid> ids = new ArrayList<>();
        for (String line : lines) {
            String[] fields = line.split("\t");
            if (fields[0].equals("topic")) {
                ByteBuffer bytes = ByteBuffer.wrap(HexFormat.of().parseHex(fields[2]));
                Uuid id = new Uuid(bytes.getLong(), bytes.getLong());
                ids.add(id);
                topics.put(id, new Topic(fields[1], id, Integer.parseInt(fields[3])));
                continue;
            }
            Map<Uuid, Set<Integer>> owned = new HashMap<>();
            for (int i = 6; i < fields.length; i++) {
                List<Integer> numbers = numbers(fields[i]);
                owned.put(ids.get(numbers.get(0)), new HashSet<>(numbers.subList(1, numbers.size())));
            }
            members.put(fields[1], new Member(Optional.of(fields[2]), Optional.of(fields[3]),
                    HexFormat.of().parseHex(fields[4]),
                    new HashSet<>(numbers(fields[5]).stream().map(ids::get).toList()), owned));
        }
    }

    private static List<Integer> numbers(String text) {
        return Arrays.stream(text.split(" ")).map(Integer::valueOf).toList();
    }

    @SuppressWarnings("unchecked")
    private static <T> T create(String name, Map<String, Object> properties) throws ReflectiveOperationException {
        Object assignor = Class.forName("io.github.assignkit." + name).getConstructor().newInstance();
        ((Configurable) assignor).configure(properties);
        return (T) assignor;
    }

    private void assignAsLeader(ConsumerPartitionAssignor assignor) {
        List<PartitionInfo> partitions = new ArrayList<>();
        for (Topic topic : topics.values()) {
            for (int i = 0; i < topic.partitions(); i++) {
                Node[] replicas = {NODES[i % 3], NODES[(i + 1) % 3]};
                partitions.add(new PartitionInfo(topic.name(), i, replicas[0], replicas, replicas));
            }
        }
        Cluster cluster = new Cluster("", List.of(NODES), partitions, Set.of(), Set.of());

        Map<String, Subscription> subscriptions = new HashMap<>();
        members.forEach((id, member) -> {
            List<TopicPartition> owned = new ArrayList<>();
            member.partitions().forEach((topic, numbers) -> numbers.forEach(
                    number -> owned.add(new TopicPartition(topics.get(topic).name(), number))));
            List<String> names = member.subscribedTopicIds().stream().map(topic -> topics.get(topic).name()).toList();
            subscriptions.put(id,
                    new Subscription(names, ByteBuffer.wrap(member.userData()), owned, 1, member.rackId()));
        });

        reportSetup();
        var assignments = assignor.assign(cluster, new GroupSubscription(subscriptions)).groupAssignment();
        System.out.println("assigned " + assignments.size() + " members");
    }

    private void assignAsBroker(PartitionAssignor assignor) {
        reportSetup();
        System.out.println("assigned " + assignor.assign(this, this).members().size() + " members");
    }

    /** Prints the CPU time so far, which the benchmark does not count. */
    private static void reportSetup() {
        long millis = ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
        System.out.println("setup: " + millis + "ms");
    }

    public Collection<String> memberIds() {
        return members.keySet();
    }

    public SubscriptionType subscriptionType() {
        boolean equal = members.values().stream().allMatch(m -> m.subscribedTopicIds().size() == topics.size());
        return equal ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
    }

    public boolean isPartitionAssigned(Uuid topic, int partition) {
        throw new UnsupportedOperationException();
    }

    public boolean isPartitionAssignable(Uuid topic, int partition) {
        return true;
    }

    public MemberSubscription memberSubscription(String id) {
        return members.get(id);
    }

    public MemberAssignment memberAssignment(String id) {
        return members.get(id);
    }

    public int numPartitions(Uuid topic) {
        return topics.get(topic).partitions();
    }

    public Set<String> racksForPartition(Uuid topic, int partition) {
        return Set.of(NODES[partition % 3].rack(), NODES[(partition + 1) % 3].rack());
    }
}
