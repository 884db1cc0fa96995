package io.github.assignkit;

import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.GroupAssignment;
import org.apache.kafka.coordinator.group.api.assignor.GroupSpec;
import org.apache.kafka.coordinator.group.api.assignor.MemberAssignment;
import org.apache.kafka.coordinator.group.api.assignor.MemberSubscription;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;

/** A group and its topics, as a broker shows them to an assignor. */
final class Spec implements GroupSpec, SubscribedTopicDescriber {
    private record Member(Optional<String> instanceId, Optional<String> rackId, Set<Uuid> subscribedTopicIds,
            Map<Uuid, Set<Integer>> partitions) implements MemberSubscription, MemberAssignment { }

    private final Map<Uuid, Integer> topics;
    private final List<String> racks;
    private final Map<String, Member> members = new HashMap<>();
    private final Map<Uuid, Set<Integer>> assigned = new HashMap<>();
    private SubscriptionType type = SubscriptionType.HOMOGENEOUS;

    Spec(Map<Uuid, Integer> topics, String... racks) {
        this.topics = topics;
        this.racks = List.of(racks);
    }

    /** Adds a member whose instance id equals its member id. */
    Spec member(String id, Set<Uuid> subscribed, Map<Uuid, Set<Integer>> target) {
        if (!members.isEmpty() && !members.values().iterator().next().subscribedTopicIds().equals(subscribed)) {
            type = SubscriptionType.HETEROGENEOUS;
        }
        members.put(id, new Member(Optional.of(id), racks.stream().findFirst(), subscribed,
                Collections.unmodifiableMap(target)));
        target.forEach((topic, numbers) -> assigned.computeIfAbsent(topic, key -> new HashSet<>()).addAll(numbers));
        return this;
    }

    Map<String, Map<Uuid, Set<Integer>>> assignWith(PartitionAssignor assignor) {
        return targets(assignor.assign(this, this));
    }

    static Map<String, Map<Uuid, Set<Integer>>> targets(GroupAssignment assignment) {
        Map<String, Map<Uuid, Set<Integer>>> targets = new TreeMap<>();
        assignment.members().forEach((id, target) -> targets.put(id, target.partitions()));
        return targets;
    }

    @Override
    public Collection<String> memberIds() {
        return members.keySet();
    }

    @Override
    public SubscriptionType subscriptionType() {
        return type;
    }

    @Override
    public boolean isPartitionAssigned(Uuid topic, int partition) {
        return assigned.getOrDefault(topic, Set.of()).contains(partition);
    }

    // Kafka 4.0 lacks this method.
    public boolean isPartitionAssignable(Uuid topic, int partition) {
        return true;
    }

    @Override
    public MemberSubscription memberSubscription(String id) {
        return members.get(id);
    }

    @Override
    public MemberAssignment memberAssignment(String id) {
        return members.get(id);
    }

    @Override
    public int numPartitions(Uuid topic) {
        return topics.getOrDefault(topic, -1);
    }

    @Override
    public Set<String> racksForPartition(Uuid topic, int partition) {
        return new HashSet<>(racks);
    }
}
