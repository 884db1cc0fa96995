import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A consumer that reports its partitions. Arguments: TOPIC,... and then KEY=VALUE for each property. */
public final class Member implements ConsumerRebalanceListener {
    public static void main(String[] args) {
        Properties properties = new Properties();
        for (String arg : List.of(args).subList(1, args.length)) {
            String[] pair = arg.split("=", 2);
            properties.put(pair[0], pair[1]);
        }
        var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(args[0].split(",")), new Member());
        while (true) {
            consumer.poll(Duration.ofSeconds(1));
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        report("assigned", partitions);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        report("revoked", partitions);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        report("lost", partitions);
    }

    /** Waits until the test has recorded each line, so that it sees all members' changes in their true order. */
    private static void report(String change, Collection<TopicPartition> partitions) {
        for (TopicPartition p : partitions) {
            System.out.println(change + " " + p.topic() + " " + p.partition());
            try {
                if (System.in.read() < 0) {
                    System.exit(1);
                }
            } catch (IOException e) {
                System.exit(1);
            }
        }
    }
}
