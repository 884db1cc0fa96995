package io.github.assignkit;

import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;

/**
 * The input of one assignment, copied from Kafka's objects so that other
 * threads may read it. Topics are referred to by their index.
 *
 * @param cooperative whether members keep their partitions during the
 *     rebalance, so that a partition must be revoked before it moves
 * @param name the group id, or null on a broker
 */
record Group(Side side, boolean cooperative, List<Topic> topics, List<Member> members, String name) {
    Group(Side side, boolean cooperative, List<Topic> topics, List<Member> members) {
        this(side, cooperative, topics, members, null);
    }

    /** Where the assignor runs. */
    enum Side { CLIENT, BROKER }

    /** A topic. On a broker only its id is known, and on a client only its name. */
    record Topic(String name, Uuid id, int partitions, List<List<String>> racks) {
        Topic {
            racks = racks.stream().allMatch(List::isEmpty) ? List.of() : racks;
        }

        @Override
        public String toString() {
            return name != null ? name : id.toString();
        }
    }

    /** A group member. Its owned partitions exclude any that no longer exist. */
    record Member(String id, String instanceId, String rack, int generation, BitSet subscribed,
            Map<Integer, List<Integer>> owned, byte[] userData) {
        boolean owns(int topic, int partition) {
            return owned.getOrDefault(topic, List.of()).contains(partition);
        }
    }

    /** What one member is assigned: partitions by topic. */
    record Share(Map<Integer, List<Integer>> partitions, byte[] userData) { }

    int partitionCount() {
        return topics.stream().mapToInt(Topic::partitions).sum();
    }

    /** Returns an empty set of partitions for each topic. */
    BitSet[] partitionSets() {
        return topics.stream().map(topic -> new BitSet()).toArray(BitSet[]::new);
    }

    /** Returns, by topic, the partitions that cannot move until their owner has revoked them. */
    BitSet[] held() {
        BitSet[] held = partitionSets();
        if (cooperative) {
            for (Member member : members) {
                member.owned().forEach((topic, partitions) -> partitions.forEach(held[topic]::set));
            }
        }
        return held;
    }
}
