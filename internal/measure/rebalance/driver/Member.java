import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A group member that uses Kafka's Java consumer. It prints a line for each
 * event, and leaves the group when stdin closes.
 *
 * <p>The arguments are, in order:
 * <ul>
 * <li>brokers, group and topic
 * <li>the commit mode: automatic, asynchronous or synchronous
 * <li>the heartbeat interval and the revoke callback's duration, in ms
 * <li>the partition that waits for synchronous commits
 * <li>the group protocol: classic or consumer
 * <li>the instance id, which may be empty
 * </ul>
 *
 * <p>The output lines are:
 * <pre>
 * D partition offset microseconds   a record was delivered
 * A, R or L, then partitions        partitions were assigned, revoked or lost
 * S                                 a commit was sent
 * C [error]                         a commit has completed
 * G generation                      the generation has changed
 * </pre>
 */
public final class Member implements ConsumerRebalanceListener {
    private final PrintStream out = new PrintStream(new BufferedOutputStream(System.out, 1 << 16), false);
    private final String commits;
    private final long revokes;
    private final int syncPartition;
    private final KafkaConsumer<byte[], byte[]> consumer;
    private volatile boolean ending;

    private Member(String[] args) {
        commits = args[3];
        revokes = Long.parseLong(args[5]);
        syncPartition = Integer.parseInt(args[6]);
        Properties p = new Properties();
        p.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        p.put(ConsumerConfig.GROUP_ID_CONFIG, args[1]);
        p.put(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG, "earliest");
        p.put(ConsumerConfig.ENABLE_AUTO_COMMIT_CONFIG, !commits.equals("asynchronous"));
        p.put(ConsumerConfig.GROUP_PROTOCOL_CONFIG, args[7]);
        if (args[7].equals("classic")) { // with KIP-848, the broker assigns and sets the heartbeat interval
            p.put(ConsumerConfig.PARTITION_ASSIGNMENT_STRATEGY_CONFIG, CooperativeStickyAssignor.class.getName());
            if (!args[4].equals("0")) {
                p.put(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG, args[4]);
            }
        }
        if (!args[8].isEmpty()) {
            p.put(ConsumerConfig.GROUP_INSTANCE_ID_CONFIG, args[8]);
        }
        p.put(ConsumerConfig.KEY_DESERIALIZER_CLASS_CONFIG, ByteArrayDeserializer.class.getName());
        p.put(ConsumerConfig.VALUE_DESERIALIZER_CLASS_CONFIG, ByteArrayDeserializer.class.getName());
        consumer = new KafkaConsumer<>(p);
        consumer.subscribe(List.of(args[2]), this);
    }

    public static void main(String[] args) {
        Member m = new Member(args);
        Thread listener = new Thread(m::waitForEnd);
        listener.setDaemon(true);
        listener.start();
        m.run();
    }

    private void waitForEnd() {
        try {
            while (System.in.read() >= 0) {
                // ignore all input
            }
        } catch (IOException e) {
            // treat a read error as the end of input
        }
        ending = true;
        consumer.wakeup();
    }

    private void run() {
        int generation = -1;
        try {
            while (!ending) {
                handle(consumer.poll(Duration.ofMillis(100)));
                int now = consumer.groupMetadata().generationId();
                if (now != generation) {
                    generation = now;
                    out.println("G " + now);
                }
                out.flush();
            }
        } catch (WakeupException e) {
            // stdin has closed, so shut down
        } finally {
            consumer.close();
            out.flush();
        }
    }

    private void handle(ConsumerRecords<byte[], byte[]> records) {
        for (ConsumerRecord<byte[], byte[]> r : records) {
            Instant now = Instant.now();
            out.println("D " + r.partition() + " " + r.offset() + " " + (now.getEpochSecond() * 1_000_000 + now.getNano() / 1000));
            if (commits.equals("synchronous") && r.partition() == syncPartition) {
                commitSync(r);
            }
        }
        if (commits.equals("asynchronous") && !records.isEmpty()) {
            out.println("S");
            consumer.commitAsync((offsets, e) -> committed(e));
        }
    }

    private void commitSync(ConsumerRecord<byte[], byte[]> r) {
        out.println("S");
        out.flush();
        try {
            consumer.commitSync(Map.of(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1)));
            committed(null);
        } catch (WakeupException e) {
            committed(null); // a commit interrupted by shutdown does not count as failed
            throw e;
        } catch (RuntimeException e) {
            committed(e);
        }
    }

    private void committed(Exception e) {
        out.println(e == null ? "C" : "C " + e.toString().replace('\n', ' '));
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> added) {
        say("A", added);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> removed) {
        if (commits.equals("asynchronous") && !removed.isEmpty()) {
            consumer.commitSync();
        }
        if (revokes > 0 && !removed.isEmpty()) {
            try {
                Thread.sleep(revokes);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        say("R", removed);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> removed) {
        say("L", removed);
    }

    /** Prints a callback event, unless the consumer passed no partitions. */
    private void say(String what, Collection<TopicPartition> partitions) {
        if (!partitions.isEmpty()) {
            out.println(what + " " + partitions.stream().map(p -> Integer.toString(p.partition())).collect(Collectors.joining(" ")));
            out.flush();
        }
    }
}
