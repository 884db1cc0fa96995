import java.io.*;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;
import org.apache.kafka.coordinator.group.modern.*;

/**
 * Runs the broker's assignors. An input line starts with an assignor's name,
 * the number of topics and their sizes. Each member follows, as its id and one
 * entry per topic. An entry is -1 if the member does not subscribe, or else a
 * count followed by the owned partitions.
 * The output line has the owner of each partition.
 */
public class Oracle {
    public static void main(String[] args) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        Random random = new Random(1);
        for (String line; (line = in.readLine()) != null;) {
            Scanner words = new Scanner(line);
            PartitionAssignor assignor = words.next().equals("range") ? new RangeAssignor() : new UniformAssignor();
            Map<Uuid, Integer> sizes = new LinkedHashMap<>();
            for (int n = words.nextInt(); n > 0; n--) {
                sizes.put(new Uuid(random.nextLong(), random.nextLong()), words.nextInt());
            }
            Map<String, MemberSubscriptionAndAssignmentImpl> members = new HashMap<>();
            Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
            Set<Set<Uuid>> subscriptions = new HashSet<>();
            while (words.hasNext()) {
                String id = words.next();
                Set<Uuid> topics = new HashSet<>();
                Map<Uuid, Set<Integer>> owned = new HashMap<>();
                for (Uuid topic : sizes.keySet()) {
                    int n = words.nextInt();
                    if (n >= 0) topics.add(topic);
                    for (; n > 0; n--) {
                        int partition = words.nextInt();
                        owned.computeIfAbsent(topic, t -> new HashSet<>()).add(partition);
                        owners.computeIfAbsent(topic, t -> new HashMap<>()).put(partition, id);
                    }
                }
                subscriptions.add(topics);
                members.put(id, new MemberSubscriptionAndAssignmentImpl(
                    Optional.empty(), Optional.empty(), topics, new Assignment(owned)));
            }
            SubscriptionType type =
                subscriptions.size() == 1 ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
            SubscribedTopicDescriber describer = new SubscribedTopicDescriber() {
                public int numPartitions(Uuid topic) { return sizes.get(topic); }
                public Set<String> racksForPartition(Uuid topic, int partition) { return Set.of(); }
            };
            GroupAssignment result = assignor.assign(new GroupSpecImpl(members, type, owners), describer);
            StringBuilder out = new StringBuilder();
            sizes.forEach((topic, size) -> {
                String[] owner = new String[size];
                Arrays.fill(owner, "-");
                result.members().forEach((id, a) ->
                    a.partitions().getOrDefault(topic, Set.of()).forEach(p -> owner[p] = id));
                out.append(String.join(" ", owner)).append(' ');
            });
            System.out.println(out);
        }
    }
}
