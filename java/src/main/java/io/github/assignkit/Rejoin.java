package io.github.assignkit;

import java.lang.reflect.Field;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes an assignor's consumer rejoin its group, for which Kafka has no API.
 *
 * <p>This class finds the consumer's ConsumerCoordinator through the heartbeat
 * thread, by reflection. It then calls the same synchronized method as
 * Consumer.enforceRebalance. If Kafka changes these internals, the application
 * has to start the rebalance.
 */
final class Rejoin {
    /** The groups that wait for the application to start a rebalance. */
    static final Set<String> PENDING = ConcurrentHashMap.newKeySet();
    private static final Logger LOG = LoggerFactory.getLogger(Rejoin.class);

    private Rejoin() { }

    /** Requests a rejoin in the consumer's current or next poll. Any thread may call this method. */
    static void request(Object assignor, String groupId, String reason) {
        try {
            Object coordinator = coordinator(assignor);
            try {
                coordinator.getClass().getMethod("requestRejoin", String.class).invoke(coordinator, reason);
            } catch (NoSuchMethodException e) { // in kafka-clients 2.8, requestRejoin has no reason parameter
                coordinator.getClass().getMethod("requestRejoin").invoke(coordinator);
            }
            LOG.info("Rebalancing group {}: {}", groupId, reason);
        } catch (ReflectiveOperationException | RuntimeException e) {
            PENDING.add(groupId);
            LOG.warn("Group {} needs a rebalance, as {}. Starting one failed: {}. Call Consumer.enforceRebalance "
                    + "when ClientAssignor.shouldRebalance returns true.", groupId, reason, e.toString());
        }
    }

    /** Reports whether the assignor's consumer is known to have polled and to be open. */
    static boolean possible(Object assignor) {
        try {
            return coordinator(assignor) != null;
        } catch (ReflectiveOperationException | RuntimeException e) {
            return false;
        }
    }

    private static Object coordinator(Object assignor) throws ReflectiveOperationException {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getClass().getName().endsWith(".AbstractCoordinator$HeartbeatThread")) {
                Object coordinator = read(thread, "this$0");
                // A Connect worker has another kind of coordinator.
                if (coordinator.getClass().getName().endsWith(".ConsumerCoordinator")
                        && ((List<?>) read(coordinator, "assignors")).contains(assignor)) {
                    return coordinator;
                }
            }
        }
        throw new IllegalStateException("the consumer's heartbeat thread was not found");
    }

    private static Object read(Object object, String name) throws ReflectiveOperationException {
        Field field = object.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(object);
    }
}
