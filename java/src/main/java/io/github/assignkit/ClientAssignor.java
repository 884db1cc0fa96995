package io.github.assignkit;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Share;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Group.Topic;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Utils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An assignor for the classic consumer that asks an assignctl process. Name it
 * in {@code partition.assignment.strategy} and set {@code assignkit.strategy}.
 * Consumers with equal {@code assignkit.*} properties share one process.
 */
public final class ClientAssignor implements ConsumerPartitionAssignor, Configurable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientAssignor.class);
    /** The groups whose last assignment was a fallback made in this JVM. */
    private static final Map<String, Retry> DEGRADED = new ConcurrentHashMap<>();

    private record Retry(Supervisor supervisor, long notBefore) { }

    private Settings settings;
    private Supervisor supervisor;
    private Wire.Greeting greeting;
    private String groupId;
    private byte[] userData;

    /** Creates an assignor. Kafka then calls {@link #configure}. */
    public ClientAssignor() { }

    /**
     * Reports, once, that a consumer in this JVM led the group with a fallback
     * assignment and that the process is ready again. An assignor cannot start
     * a rebalance, so call this in the poll loop:
     *
     * <pre>if (ClientAssignor.shouldRebalance(groupId)) consumer.enforceRebalance();</pre>
     */
    public static boolean shouldRebalance(String groupId) {
        Retry retry = DEGRADED.get(groupId);
        return retry != null && System.nanoTime() - retry.notBefore() >= 0 && retry.supervisor().ready()
                && DEGRADED.remove(groupId, retry);
    }

    /** Starts the process. If that fails, so does the consumer's constructor. */
    @Override
    public void configure(Map<String, ?> properties) {
        settings = Settings.parse(Side.CLIENT, properties);
        groupId = String.valueOf(properties.get("group.id"));
        Supervisor.Lease lease = Supervisor.lease(settings, this);
        supervisor = lease.supervisor();
        try {
            greeting = supervisor.greeting();
        } catch (IOException e) {
            lease.release().clean();
            throw new ConfigException("Starting " + settings.command() + " failed: " + e.getMessage());
        }
        userData = greeting.memberData();
    }

    @Override
    public String name() {
        return greeting.name();
    }

    @Override
    public List<RebalanceProtocol> supportedProtocols() {
        // With EAGER, it can be listed beside an eager assignor in a migration.
        return greeting.cooperative() ? List.of(RebalanceProtocol.COOPERATIVE, RebalanceProtocol.EAGER)
                : List.of(RebalanceProtocol.EAGER);
    }

    @Override
    public ByteBuffer subscriptionUserData(Set<String> topics) {
        return Utils.wrapNullable(userData);
    }

    @Override
    public void onAssignment(Assignment assignment, ConsumerGroupMetadata metadata) {
        if (greeting.cooperative()) {
            return;
        }
        try {
            userData = new Previous(metadata.generationId(), assignment.partitions())
                    .addTo(name(), greeting.memberData());
        } catch (ProtocolException e) {
            LOG.warn("Reporting the assignment of group {} failed; it may move: {}", groupId, e.getMessage());
            userData = greeting.memberData();
        }
    }

    @Override
    public GroupAssignment assign(Cluster cluster, GroupSubscription subscriptions) {
        long since = System.nanoTime();
        Group group = describe(cluster, subscriptions.groupSubscription());
        List<Share> shares;
        try {
            shares = supervisor.assign(group, since);
            DEGRADED.remove(groupId);
        } catch (IOException e) {
            Fallback fallback = Fallback.of(group, settings.placeUnowned());
            LOG.error("Assigning group {} failed, so members keep their partitions: {} (unowned={} placed={}). "
                    + "The policy applies again at the next rebalance; Consumer.enforceRebalance starts one.",
                    groupId, e.getMessage(), fallback.unowned(), fallback.placed());
            shares = fallback.shares();
            // The pause keeps a lasting error from causing constant rebalances.
            DEGRADED.put(groupId, new Retry(supervisor, System.nanoTime() + settings.timeout().toNanos()));
        }
        Map<String, Assignment> assignments = new HashMap<>();
        for (int i = 0; i < shares.size(); i++) {
            List<TopicPartition> partitions = new ArrayList<>();
            shares.get(i).partitions().forEach((topic, numbers) -> numbers.forEach(
                    number -> partitions.add(new TopicPartition(group.topics().get(topic).name(), number))));
            assignments.put(group.members().get(i).id(),
                    new Assignment(partitions, Utils.wrapNullable(shares.get(i).userData())));
        }
        return new GroupAssignment(assignments);
    }

    private Group describe(Cluster cluster, Map<String, Subscription> subscriptions) {
        Set<String> names = new TreeSet<>();
        subscriptions.values().forEach(subscription -> names.addAll(subscription.topics()));
        List<Topic> topics = new ArrayList<>();
        Map<String, Integer> indexes = new HashMap<>();
        for (String name : names) {
            int count = cluster.partitionsForTopic(name).size();
            if (count > 0) {
                List<List<String>> racks = new ArrayList<>();
                for (int partition = 0; partition < count; partition++) {
                    racks.add(racks(cluster.partition(new TopicPartition(name, partition))));
                }
                indexes.put(name, topics.size());
                topics.add(new Topic(name, Uuid.ZERO_UUID, count, racks));
            }
        }
        List<Member> members = new ArrayList<>();
        new TreeMap<>(subscriptions).forEach((id, each) -> members.add(member(id, each, topics, indexes)));
        return new Group(Side.CLIENT, greeting.cooperative(), topics, members);
    }

    private Member member(String id, Subscription subscription, List<Topic> topics, Map<String, Integer> indexes) {
        BitSet subscribed = new BitSet();
        subscription.topics().stream().map(indexes::get).filter(Objects::nonNull).forEach(subscribed::set);
        byte[] data = Utils.toNullableArray(subscription.userData());
        Previous claims = greeting.cooperative() ? null : Previous.read(name(), data);
        if (claims == null) {
            claims = new Previous(subscription.generationId().orElse(-1), subscription.ownedPartitions());
        }
        Map<Integer, List<Integer>> owned = new TreeMap<>();
        for (TopicPartition claim : claims.partitions()) {
            Integer topic = indexes.get(claim.topic());
            if (topic != null && claim.partition() >= 0 && claim.partition() < topics.get(topic).partitions()) {
                owned.computeIfAbsent(topic, key -> new ArrayList<>()).add(claim.partition());
            }
        }
        return new Member(id, subscription.groupInstanceId().orElse(null), subscription.rackId().orElse(null),
                claims.generation(), subscribed, owned, data);
    }

    /** Returns the racks of a partition's replicas, the leader's or "" first. */
    private static List<String> racks(PartitionInfo partition) {
        if (partition == null) {
            return List.of();
        }
        List<String> replicas = Arrays.stream(partition.replicas())
                .filter(node -> node != null && node.hasRack()).map(Node::rack).toList();
        String leader = partition.leader() != null && partition.leader().hasRack() ? partition.leader().rack() : "";
        return replicas.isEmpty() ? replicas : Stream.concat(Stream.of(leader), replicas.stream()).distinct().toList();
    }
}
