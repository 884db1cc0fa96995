import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Runs consumers until its input ends. A line is "join NAME TOPIC,... KEY=VALUE..." or "leave NAME". */
public class Members {
    public static void main(String[] args) throws IOException {
        Map<String, KafkaConsumer<byte[], byte[]>> members = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ");
            if (words[0].equals("leave")) {
                members.remove(words[1]).wakeup();
                continue;
            }
            Map<String, Object> config = new HashMap<>(Map.of(
                "bootstrap.servers", args[0], "client.id", words[1],
                "enable.auto.commit", "false", "metadata.max.age.ms", "500"));
            for (int i = 3; i < words.length; i++) {
                String[] setting = words[i].split("=", 2); // the value may be empty
                config.put(setting[0], setting[1]);
            }
            var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            members.put(words[1], consumer);
            new Thread(() -> {
                try {
                    consumer.subscribe(List.of(words[2].split(",")));
                    while (true) {
                        consumer.poll(Duration.ofMillis(200));
                    }
                } catch (WakeupException left) {
                    consumer.close(CloseOptions.groupMembershipOperation(
                        CloseOptions.GroupMembershipOperation.LEAVE_GROUP)); // makes static members leave too
                }
            }).start();
        }
        Runtime.getRuntime().halt(0);
    }
}
