package io.github.assignkit;

import io.github.assignkit.Group.Share;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Wire.MemberResponse;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Utils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An assignor for the classic consumer that delegates to an assignctl process.
 * Name it in {@code partition.assignment.strategy} and set {@code
 * assignkit.strategy}. Consumers share a process if their settings differ only
 * in labels, capacity or conversion. They then also share a plugin's state. The
 * process ends when the last of them closes.
 *
 * <p>A static member that restarts with other labels, capacity, rack or topics
 * starts a rebalance, except under the eager {@code sticky}. Before
 * kafka-clients 3.4, a new rack starts none, and a leader sees only racks in
 * user data, where this class puts {@code client.rack}.
 *
 * <p>Kafka gives assignors no way to start a rebalance, so this class uses
 * reflection.
 */
public final class ClientAssignor implements ConsumerPartitionAssignor, Configurable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientAssignor.class);
    private static final int MAX_PAUSE_SECONDS = 30;

    private Settings settings;
    private Self self;
    private ConsumerLease lease;
    private Wire.Greeting greeting;
    private String groupId;
    /** Whether the consumer may rebalance eagerly, which it does if any of its assignors is eager. */
    private boolean mayBeEager;
    /** The member's user data, excluding the strategy's data and the last assignment. */
    private byte[] description;
    /** The user data that assignctl last returned for a join, or null. */
    private byte[] lastJoin;
    private Set<String> subscribed = Set.of();
    private Previous previous;
    private String memberId;
    private boolean led;
    /** The input for which the strategy failed in this rebalance, or null. */
    private Group failed;
    /** Looks for a reason to rebalance while this member leads. The next join stops it. */
    private Thread background;

    /** Creates an assignor. Kafka then calls {@link #configure}. */
    public ClientAssignor() { }

    /**
     * Reports whether the group needs a rebalance that the assignor could not
     * start. Each such rebalance is reported once. The assignor starts
     * rebalances through the consumer's private fields, which may be
     * inaccessible. To cover that case, call this method in the poll loop:
     *
     * <pre>if (ClientAssignor.shouldRebalance(groupId)) consumer.enforceRebalance();</pre>
     */
    public static boolean shouldRebalance(String groupId) {
        return Rejoin.PENDING.remove(groupId);
    }

    /** Starts the assignctl process. If it cannot start, the consumer's constructor fails. */
    @Override
    public void configure(Map<String, ?> properties) {
        settings = Settings.parse(Side.CLIENT, properties);
        groupId = String.valueOf(properties.get("group.id"));
        self = Settings.self(properties);
        lease = new ConsumerLease(settings, String.valueOf(properties.get("client.id")), this);
        try {
            greeting = lease.supervisor().greeting();
            description = check(lease.supervisor().callPatiently(self.describe())).userData();
        } catch (IOException e) {
            lease.release();
            throw new ConfigException("Starting " + settings.command() + " failed: " + e.getMessage());
        }
        mayBeEager = !greeting.cooperative()
                || String.valueOf(properties.get("partition.assignment.strategy")).contains(",");
        if (!Subscriptions.HAVE_RACK && !self.rack().isEmpty()) {
            LOG.warn("This kafka-clients is too old to read racks from subscriptions. As leader of group {}, it sees "
                    + "member.rack only of members that put it into their user data, as this jar does.", groupId);
        }
    }

    @Override
    public String name() {
        return greeting.name();
    }

    @Override
    public List<RebalanceProtocol> supportedProtocols() {
        // Supporting EAGER lets this assignor be listed beside an eager one
        // during a migration.
        return greeting.cooperative() ? List.of(RebalanceProtocol.COOPERATIVE, RebalanceProtocol.EAGER)
                : List.of(RebalanceProtocol.EAGER);
    }

    @Override
    public ByteBuffer subscriptionUserData(Set<String> topics) {
        if (background != null) {
            background.interrupt();
        }
        subscribed = Set.copyOf(topics);
        led = false;
        failed = null;
        try {
            if (greeting.hooks()) {
                lastJoin = check(lease.supervisor().call(self.join(topics, lastJoin), System.nanoTime())).userData();
            }
        } catch (IOException e) {
            LOG.warn("UserData failed; joining group {} with earlier data, if any: {}", groupId, e.getMessage());
        }
        byte[] data = lastJoin != null ? lastJoin : description;
        try {
            if (previous != null) {
                data = previous.addTo(name(), greeting.cooperative(), data);
            }
        } catch (ProtocolException e) {
            LOG.warn("Reporting the assignment of group {} failed; it may move: {}", groupId, e.getMessage());
        }
        return Utils.wrapNullable(data);
    }

    @Override
    public void onAssignment(Assignment assignment, ConsumerGroupMetadata metadata) {
        if (failed != null) { // retry only now, as Kafka clears rejoin requests when a rebalance ends
            recoverLater(lease.supervisor(), failed);
            failed = null;
        } else if (led && greeting.polls()) {
            background = Child.daemon("policy",
                    new PolicyPoller(lease, lease.supervisor(), self.poll(groupId), groupId));
            background.start();
        }
        previous = mayBeEager ? new Previous(metadata.generationId(), List.copyOf(assignment.partitions())) : null;
        // A restarted static member may have received its previous instance's
        // assignment.
        boolean suspect = !led && metadata.groupInstanceId().isPresent() && !metadata.memberId().equals(memberId);
        memberId = metadata.memberId();
        try {
            if (suspect || greeting.hooks()) {
                var request = self.assigned(subscribed, assignment, metadata);
                suspect &= check(lease.supervisor().call(request, System.nanoTime())).changed();
            }
        } catch (IOException e) {
            LOG.warn("OnAssignment failed for group {}: {}", groupId, e.getMessage());
        }
        if (suspect) {
            if (previous == null) { // change the user data, or a follower's rejoin would start no rebalance
                previous = new Previous(metadata.generationId(), List.of());
            }
            Rejoin.request(this, groupId, "a restarted static member may have changed");
        }
    }

    @Override
    public GroupAssignment assign(Cluster cluster, GroupSubscription subscriptions) {
        long since = System.nanoTime();
        led = true;
        Rejoin.PENDING.remove(groupId);
        ClassicGroup classic = new ClassicGroup(groupId, greeting, cluster, subscriptions.groupSubscription());
        Group group = classic.forProcess();
        List<Share> shares = new ArrayList<>();
        try {
            Wire.Response response = lease.supervisor().respond(group, since);
            shares.addAll(response.shares());
            failed = response.degraded() ? group : null;
        } catch (IOException e) {
            Fallback fallback = Fallback.of(classic.forFallback(), settings.placeUnowned());
            LOG.error("Assigning group {} failed, so members keep their partitions: {} (unowned={} placed={}). "
                    + "The group rebalances when the strategy works again.",
                    groupId, e.getMessage(), fallback.unowned(), fallback.placed());
            for (int i = 0; i < group.members().size(); i++) {
                byte[] refusal = Previous.refusal(name(), group.members().get(i).userData());
                shares.add(new Share(fallback.shares().get(i).partitions(), refusal));
            }
            failed = group;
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

    /**
     * Retries the failed assignment in the background, and requests a rebalance
     * once it succeeds. A permanent error therefore causes no rebalances. The
     * next join stops the retries.
     */
    private void recoverLater(Supervisor supervisor, Group group) {
        background = Child.daemon("recovery", () -> {
            try {
                for (long seconds = 1; ; seconds = Math.min(2 * seconds, MAX_PAUSE_SECONDS)) {
                    TimeUnit.SECONDS.sleep(seconds);
                    if (lease.released()) {
                        return;
                    }
                    if (assigns(supervisor, group)) {
                        Rejoin.request(this, groupId, "the strategy works again");
                        return;
                    }
                }
            } catch (InterruptedException e) {
                LOG.debug("Stopped retrying the assignment of group {}: it is rebalancing", groupId);
            }
        });
        background.start();
    }

    private static boolean assigns(Supervisor supervisor, Group group) {
        try {
            return supervisor.ready() && !supervisor.respond(group, System.nanoTime()).degraded();
        } catch (IOException e) {
            LOG.debug("Retrying an assignment failed: {}", e.getMessage());
            return false;
        }
    }

    private static MemberResponse check(MemberResponse response) throws IOException {
        if (response.error() != null) {
            throw new IOException(response.error());
        }
        return response;
    }
}
