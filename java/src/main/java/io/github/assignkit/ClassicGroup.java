package io.github.assignkit;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Group.Topic;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Utils;

/** Converts a classic group leader's subscriptions and cluster metadata to a {@link Group}. */
record ClassicGroup(String groupId, Wire.Greeting greeting, Cluster cluster, Map<String, Subscription> subscriptions) {
    /**
     * Returns the group to send to assignctl. Under a cooperative strategy,
     * members own only the partitions that their subscriptions list.
     */
    Group forProcess() {
        return greeting.cooperative() ? describe(ClassicGroup::held) : forFallback();
    }

    /**
     * Returns the input for {@link Fallback}. An eager member counts as the
     * owner of its last assignment, except for partitions that other members
     * list as owned.
     */
    Group forFallback() {
        Set<TopicPartition> taken = new HashSet<>();
        if (greeting.cooperative()) {
            subscriptions.values().forEach(each -> taken.addAll(each.ownedPartitions()));
        }
        return describe(each -> {
            Previous last = Previous.read(greeting.name(), Utils.toNullableArray(each.userData()));
            if (last == null || greeting.cooperative() && !each.ownedPartitions().isEmpty()) {
                return held(each);
            }
            return new Previous(last.generation(), last.partitions().stream().filter(p -> !taken.contains(p)).toList());
        });
    }

    private static Previous held(Subscription subscription) {
        return new Previous(Subscriptions.generation(subscription), subscription.ownedPartitions());
    }

    private Group describe(Function<Subscription, Previous> claims) {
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
        new TreeMap<>(subscriptions).forEach(
                (id, each) -> members.add(member(id, each, claims.apply(each), topics, indexes)));
        return new Group(Side.CLIENT, greeting.cooperative(), topics, members, groupId);
    }

    private static Member member(
            String id, Subscription subscription, Previous claims, List<Topic> topics, Map<String, Integer> indexes) {
        BitSet subscribed = new BitSet();
        subscription.topics().stream().map(indexes::get).filter(Objects::nonNull).forEach(subscribed::set);
        byte[] data = Utils.toNullableArray(subscription.userData());
        Map<Integer, List<Integer>> owned = new TreeMap<>();
        for (TopicPartition claim : claims.partitions()) {
            Integer topic = indexes.get(claim.topic());
            if (topic != null && claim.partition() >= 0 && claim.partition() < topics.get(topic).partitions()) {
                owned.computeIfAbsent(topic, key -> new ArrayList<>()).add(claim.partition());
            }
        }
        return new Member(id, subscription.groupInstanceId().orElse(null), Subscriptions.rack(subscription),
                claims.generation(), subscribed, owned, data);
    }

    /** Returns the racks of a partition's replicas. The first entry is the leader's rack, or "" if unknown. */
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
