import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.Config;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.cli.ConnectStandalone;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/**
 * A standalone Connect worker that prints its URL and runs until its standard
 * input closes. Arguments: KEY=VALUE for each property.
 */
public final class Worker {
    public static void main(String[] args) throws IOException {
        Map<String, String> properties = new HashMap<>();
        for (String arg : args) {
            String[] pair = arg.split("=", 2);
            properties.put(pair[0], pair[1]);
        }
        System.out.println(new ConnectStandalone().startConnect(properties).rest().serverUrl());
        System.in.read();
        Runtime.getRuntime().halt(0);
    }

    /** A connector whose validation creates a consumer from the own.* properties. */
    public static final class Sink extends SinkConnector {
        @Override
        public Config validate(Map<String, String> properties) {
            Map<String, Object> own = new AbstractConfig(config(), properties).originalsWithPrefix("own.");
            if (!own.isEmpty()) {
                try {
                    new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer()).close();
                } catch (RuntimeException e) {
                    throw new IllegalStateException(Utils.stackTrace(e));
                }
            }
            return super.validate(properties);
        }

        @Override public String version() { return "1"; }
        @Override public ConfigDef config() { return new ConfigDef(); }
        @Override public Class<Task> taskClass() { return Task.class; }
        @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(Map.of()); }
        @Override public void start(Map<String, String> properties) { }
        @Override public void stop() { }
    }

    /** A task that discards its records. */
    public static final class Task extends SinkTask {
        @Override public String version() { return "1"; }
        @Override public void start(Map<String, String> properties) { }
        @Override public void put(Collection<SinkRecord> records) { }
        @Override public void stop() { }
    }
}
