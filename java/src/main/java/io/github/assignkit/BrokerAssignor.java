package io.github.assignkit;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Share;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Group.Topic;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.ConsumerGroupPartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.GroupAssignment;
import org.apache.kafka.coordinator.group.api.assignor.GroupSpec;
import org.apache.kafka.coordinator.group.api.assignor.MemberAssignment;
import org.apache.kafka.coordinator.group.api.assignor.MemberSubscription;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A broker-side assignor that delegates to an assignctl process. Name it in
 * {@code group.consumer.assignors} and set {@code assignkit.strategy}. It is
 * safe for use by several coordinator threads.
 */
public final class BrokerAssignor implements ConsumerGroupPartitionAssignor, Configurable {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerAssignor.class);
    private static final String RECOVERY = "The broker asks again only when a member joins, leaves or changes its "
            + "subscription, or when the partitions of a subscribed topic change. To make it ask, run "
            + "'assignctl group reassign GROUP'; 'assignctl group check' finds groups with unowned partitions.";

    private volatile Settings settings;
    private volatile Supervisor supervisor;

    private record Target(Map<Uuid, Set<Integer>> partitions) implements MemberAssignment { }

    /** Creates an assignor. Kafka then calls {@link #configure}. */
    public BrokerAssignor() { }

    /**
     * Starts assignctl in the background. An invalid property stops the broker,
     * like any invalid Kafka property. If assignctl cannot start, the failure
     * is only logged and the start is retried. A bad rules file must not take
     * partitions offline.
     *
     * <p>The first call with a given {@code node.id} fixes the settings until
     * the JVM exits, so dynamic configs cannot change them.
     */
    @Override
    public void configure(Map<String, ?> properties) {
        settings = StaticConfig.settings(properties);
        supervisor = Supervisor.lease(settings, this).supervisor();
    }

    @Override
    public String name() {
        return settings == null ? Settings.DEFAULT_NAME : settings.name();
    }

    /** Never throws, because the broker would return the exception to consumers as a fatal error. */
    @Override
    public GroupAssignment assign(GroupSpec spec, SubscribedTopicDescriber describer) {
        long since = System.nanoTime();
        Map<String, MemberAssignment> targets = new HashMap<>();
        try {
            Group group = describe(spec, describer);
            List<Share> shares = shares(group, since);
            for (int i = 0; i < shares.size(); i++) {
                Map<Uuid, Set<Integer>> partitions = new HashMap<>();
                shares.get(i).partitions().forEach(
                        (topic, numbers) -> partitions.put(group.topics().get(topic).id(), new HashSet<>(numbers)));
                targets.put(group.members().get(i).id(), new Target(partitions));
            }
        } catch (RuntimeException | LinkageError | OutOfMemoryError e) {
            Background.log(() -> LOG.error(
                    "Reading a group failed, so members keep their partitions. {}", RECOVERY, e));
            spec.memberIds().forEach(id -> targets.put(id, spec.memberAssignment(id)));
        }
        return new GroupAssignment(targets);
    }

    private List<Share> shares(Group group, long since) {
        if (group.topics().isEmpty()) {
            return Fallback.of(group, false).shares();
        }
        try {
            return supervisor.assign(group, since);
        } catch (IOException e) {
            Fallback fallback = Fallback.of(group, settings.placeUnowned());
            // The broker does not tell an assignor the group's name.
            Background.log(() -> LOG.error("Assigning the group of member {} failed, so members keep their "
                    + "partitions: {} (unowned={} placed={}). {}",
                    group.members().get(0).id(), e.getMessage(), fallback.unowned(), fallback.placed(), RECOVERY));
            return fallback.shares();
        }
    }

    private static Group describe(GroupSpec spec, SubscribedTopicDescriber describer) {
        List<String> ids = spec.memberIds().stream().sorted().toList();
        boolean homogeneous = spec.subscriptionType() == SubscriptionType.HOMOGENEOUS;
        Set<Uuid> topicIds = new HashSet<>();
        for (String id : homogeneous && !ids.isEmpty() ? ids.subList(0, 1) : ids) {
            // Copy by iterating, as Kafka's Set implementation supports few
            // other operations.
            for (Uuid topic : spec.memberSubscription(id).subscribedTopicIds()) {
                topicIds.add(topic);
            }
        }
        List<Topic> topics = topicIds.stream().sorted().map(id -> topic(id, describer))
                .filter(topic -> topic.partitions() > 0).toList();
        Map<Uuid, Integer> indexes = new HashMap<>();
        topics.forEach(topic -> indexes.put(topic.id(), indexes.size()));

        List<Member> members = new ArrayList<>();
        BitSet subscribed = null;
        for (String id : ids) {
            MemberSubscription subscription = spec.memberSubscription(id);
            if (subscribed == null || !homogeneous) {
                subscribed = new BitSet();
                for (Uuid topic : subscription.subscribedTopicIds()) {
                    Integer index = indexes.get(topic);
                    if (index != null) {
                        subscribed.set(index);
                    }
                }
            }
            members.add(new Member(id, subscription.instanceId().orElse(null), subscription.rackId().orElse(null), -1,
                    subscribed, owned(spec.memberAssignment(id), topics, indexes), null));
        }
        return new Group(Side.BROKER, false, topics, members);
    }

    private static Topic topic(Uuid id, SubscribedTopicDescriber describer) {
        int count = describer.numPartitions(id);
        List<List<String>> racks = new ArrayList<>();
        for (int partition = 0; partition < count; partition++) {
            List<String> sorted = new ArrayList<>(describer.racksForPartition(id, partition));
            sorted.sort(null);
            racks.add(sorted);
        }
        return new Topic(null, id, count, racks);
    }

    private static Map<Integer, List<Integer>> owned(
            MemberAssignment target, List<Topic> topics, Map<Uuid, Integer> indexes) {
        Map<Integer, List<Integer>> owned = new TreeMap<>();
        target.partitions().forEach((topic, partitions) -> {
            Integer index = indexes.get(topic);
            if (index != null) {
                List<Integer> existing = new ArrayList<>(partitions);
                existing.removeIf(partition -> partition < 0 || partition >= topics.get(index).partitions());
                existing.sort(null);
                owned.put(index, existing);
            }
        });
        return owned;
    }
}
