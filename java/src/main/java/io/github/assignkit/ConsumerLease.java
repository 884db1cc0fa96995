package io.github.assignkit;

import java.lang.management.ManagementFactory;
import java.lang.ref.Cleaner;
import java.lang.ref.WeakReference;
import java.util.List;
import javax.management.JMException;
import javax.management.MBeanServerDelegate;
import javax.management.MBeanServerNotification;
import javax.management.Notification;
import javax.management.NotificationListener;
import javax.management.ObjectName;
import org.slf4j.LoggerFactory;

/**
 * One consumer's reference to a shared assignctl process. Kafka never closes
 * assignors, so the reference is released when the closing consumer unregisters
 * its app-info MBean.
 */
final class ConsumerLease implements NotificationListener {
    private final Settings settings;
    private final List<String> mbeans;
    private final WeakReference<Object> assignor;
    private Supervisor.Lease lease; // null after a release
    private Cleaner.Cleanable cleanup;

    ConsumerLease(Settings settings, String clientId, Object assignor) {
        this.settings = settings;
        this.assignor = new WeakReference<>(assignor);
        // Kafka quotes some ids, in an internal class whose package varies by
        // version.
        mbeans = List.of(appInfo(clientId), appInfo(ObjectName.quote(clientId)));
    }

    private static String appInfo(String id) {
        return "kafka.consumer:id=" + id + ",type=app-info";
    }

    /**
     * Returns the supervisor, and renews the lease if it was released. An early
     * release happens when another consumer with the same client.id closes.
     */
    synchronized Supervisor supervisor() {
        if (lease == null) {
            lease = Supervisor.lease(settings, this);
            cleanup = Supervisor.CLEANER.register(assignor.get(), this::release);
            listen(true);
        }
        return lease.supervisor();
    }

    /** Makes the consumer rejoin its group, unless it has been garbage collected. */
    void rejoin(String groupId, String reason) {
        Object owner = assignor.get();
        if (owner != null) {
            Rejoin.request(owner, groupId, reason);
        }
    }

    synchronized boolean released() {
        return lease == null;
    }

    synchronized void release() {
        if (lease != null) {
            lease.release().clean();
            lease = null;
            cleanup.clean();
            listen(false);
        }
    }

    @Override
    public void handleNotification(Notification notification, Object handback) {
        if (notification instanceof MBeanServerNotification event
                && event.getType().equals(MBeanServerNotification.UNREGISTRATION_NOTIFICATION)
                && mbeans.contains(event.getMBeanName().getCanonicalName()) && !Rejoin.possible(assignor.get())) {
            release();
        }
    }

    private void listen(boolean on) {
        try {
            var server = ManagementFactory.getPlatformMBeanServer();
            if (on) {
                server.addNotificationListener(MBeanServerDelegate.DELEGATE_NAME, this, null, null);
            } else {
                server.removeNotificationListener(MBeanServerDelegate.DELEGATE_NAME, this);
            }
        } catch (JMException | SecurityException e) {
            LoggerFactory.getLogger(ConsumerLease.class)
                    .warn("Watching {} failed; assignctl may run until a garbage collection", mbeans.get(0), e);
        }
    }
}
