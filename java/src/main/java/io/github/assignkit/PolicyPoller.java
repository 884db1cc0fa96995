package io.github.assignkit;

import io.github.assignkit.Wire.MemberResponse;
import io.github.assignkit.Wire.Request;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks assignctl every second whether a changed policy would move partitions,
 * and then requests a rebalance. It runs on a group's leader until it is
 * interrupted or the consumer closes. It holds no reference to the assignor,
 * which would keep an abandoned consumer's process running.
 */
record PolicyPoller(ConsumerLease lease, Supervisor supervisor, Request<MemberResponse> poll, String groupId)
        implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(PolicyPoller.class);

    @Override
    public void run() {
        try {
            while (!lease.released()) {
                if (changed()) {
                    lease.rejoin(groupId, "its policy has changed");
                }
                TimeUnit.SECONDS.sleep(1);
            }
        } catch (InterruptedException e) {
            LOG.debug("Stopped watching the policy of group {}: it is rebalancing", groupId);
        }
    }

    private boolean changed() {
        try {
            return supervisor.ready() && supervisor.call(poll, System.nanoTime()).changed();
        } catch (IOException e) { // the supervisor logs a failed process
            LOG.debug("Checking the policy of group {} failed: {}", groupId, e.getMessage());
            return false;
        }
    }
}
