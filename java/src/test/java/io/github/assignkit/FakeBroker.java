package io.github.assignkit;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.ApiVersionsResponseData.ApiVersion;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.utils.Utils;

/** A minimal broker from which the real assignctl can fetch topic names. */
final class FakeBroker implements AutoCloseable {
    /** Only members labelled tier=gold may consume the payments topic. */
    static final String RULES = """
            name: gold
            eligible: member.labels.tier == "gold" || partition.topic != "payments"
            """;
    private static final String MEMBERS = """
            members:
              - instance: gold-*
                labels: {tier: gold}
              - instance: large-*
                capacity: 3
            """;

    private final ServerSocket server = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
    private final MetadataResponseData metadata = new MetadataResponseData();

    FakeBroker(Map<Uuid, String> topics) throws IOException {
        topics.forEach((id, name) -> metadata.topics().add(new MetadataResponseTopic().setTopicId(id).setName(name)));
        Child.daemon("fake-broker", this::accept).start();
    }

    /** Writes RULES and MEMBERS to dir, and returns an assignor for them. */
    BrokerAssignor assignor(Path dir) throws IOException {
        BrokerAssignor assignor = new BrokerAssignor();
        assignor.configure(Map.of("assignkit.command", System.getProperty("assignctl"),
                "assignkit.strategy", "rules:" + Files.writeString(dir.resolve("gold.yaml"), RULES),
                "assignkit.members", Files.writeString(dir.resolve("members.yaml"), MEMBERS).toString(),
                "assignkit.brokers", address(), "assignkit.timeout.ms", 20_000));
        return assignor;
    }

    String address() {
        return "127.0.0.1:" + server.getLocalPort();
    }

    @Override
    public void close() throws IOException {
        server.close();
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket socket = server.accept();
                Child.daemon("fake-connection", () -> serve(socket)).start();
            } catch (IOException e) {
                System.err.println("fake broker: " + e);
            }
        }
    }

    private void serve(Socket socket) {
        try (socket) {
            DataInputStream in = new DataInputStream(socket.getInputStream());
            while (true) {
                RequestHeader request = RequestHeader.parse(ByteBuffer.wrap(in.readNBytes(in.readInt())));
                ApiMessage body = request.apiKey() == ApiKeys.METADATA ? metadata : versions();
                ResponseHeader header = request.toResponseHeader();
                ByteBuffer response = RequestUtils.serialize(
                        header.data(), header.headerVersion(), body, request.apiVersion());
                socket.getOutputStream().write(new Output().bytes(Utils.toArray(response)).toArray());
            }
        } catch (IOException e) {
            System.err.println("fake broker: " + e);
        }
    }

    private static ApiMessage versions() {
        ApiVersionsResponseData versions = new ApiVersionsResponseData();
        versions.apiKeys().add(new ApiVersion().setApiKey(ApiKeys.METADATA.id).setMaxVersion((short) 12));
        return versions;
    }
}
