package io.github.assignkit;

import java.util.Arrays;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;

/** Reads the fields of a subscription that older versions of kafka-clients lack. */
final class Subscriptions {
    static final boolean HAVE_RACK = have("rackId");
    private static final boolean HAVE_GENERATION = have("generationId");

    private Subscriptions() { }

    static String rack(Subscription subscription) {
        return HAVE_RACK ? subscription.rackId().orElse(null) : null;
    }

    static int generation(Subscription subscription) {
        return HAVE_GENERATION ? subscription.generationId().orElse(-1) : -1;
    }

    private static boolean have(String name) {
        return Arrays.stream(Subscription.class.getMethods()).anyMatch(method -> method.getName().equals(name));
    }
}
