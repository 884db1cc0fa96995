import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A group member that uses Kafka's Java consumer. It prints a line for each
 * event, and leaves the group when stdin closes.
 *
 * <p>The arguments are, in order:
 * <ul>
 * <li>the brokers
 * <li>the topic, which is also the group's name
 * <li>the group protocol: classic or consumer
 * <li>the heartbeat interval in ms, or 0 for the default
 * </ul>
 *
 * <p>The output lines are:
 * <pre>
 * D partition offset microseconds   a record was delivered
 * A partition                       a partition was assigned
 * R partition                       a partition was revoked or lost
 * </pre>
 */
public final class Member implements ConsumerRebalanceListener {
    private final PrintStream out = new PrintStream(new BufferedOutputStream(System.out, 1 << 16), false);
    private final KafkaConsumer<byte[], byte[]> consumer;
    private volatile boolean ending;

    private Member(String brokers, String topic, String protocol, String heartbeat) {
        Properties p = new Properties();
        p.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, brokers);
        p.put(ConsumerConfig.GROUP_ID_CONFIG, topic);
        p.put(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG, "earliest");
        p.put(ConsumerConfig.GROUP_PROTOCOL_CONFIG, protocol);
        if (protocol.equals("classic")) { // with KIP-848, the broker assigns and sets the heartbeat interval
            p.put(ConsumerConfig.PARTITION_ASSIGNMENT_STRATEGY_CONFIG, CooperativeStickyAssignor.class.getName());
            if (!heartbeat.equals("0")) {
                p.put(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG, heartbeat);
            }
        }
        p.put(ConsumerConfig.KEY_DESERIALIZER_CLASS_CONFIG, ByteArrayDeserializer.class.getName());
        p.put(ConsumerConfig.VALUE_DESERIALIZER_CLASS_CONFIG, ByteArrayDeserializer.class.getName());
        consumer = new KafkaConsumer<>(p);
        consumer.subscribe(List.of(topic), this);
    }

    public static void main(String[] args) {
        Member m = new Member(args[0], args[1], args[2], args[3]);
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
        try {
            while (!ending) {
                for (ConsumerRecord<byte[], byte[]> r : consumer.poll(Duration.ofMillis(100))) {
                    Instant now = Instant.now();
                    long micros = now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
                    out.println("D " + r.partition() + " " + r.offset() + " " + micros);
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

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> added) {
        report("A", added);
    }

    /** Also reports lost partitions, as onPartitionsLost calls it by default. */
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> removed) {
        report("R", removed);
    }

    private void report(String kind, Collection<TopicPartition> partitions) {
        for (TopicPartition p : partitions) {
            out.println(kind + " " + p.partition());
        }
        out.flush();
    }
}
