package io.github.assignkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.TopicPartition;

/**
 * An eager member's last assignment. The member revokes all partitions before
 * it joins, so it reports that assignment in its user data. The formats are
 * described in internal/group/protocol: sticky.go and userdata.go.
 */
record Previous(int generation, List<TopicPartition> partitions) {
    /** Under this protocol name, user data has the format of StickyAssignor. */
    private static final String STICKY = "sticky";
    private static final String COOPERATIVE_STICKY = "cooperative-sticky";
    private static final byte[] HEAD = {-1, -1, -1, -1, 'a', 'k', 'i', 't', 1};
    private static final int TAG = 7;
    private static final int EXPECTING = 8;
    private static final int CONVERSION = 17;
    private static final byte[] REFUSED = {2};
    private static final byte[] UNSTATED = {3};
    private static final int MAX_USER_DATA = 64 << 10;

    /** Returns the member's user data with this previous assignment added. */
    byte[] addTo(String protocol, boolean cooperative, byte[] memberData) throws ProtocolException {
        if (protocol.equals(STICKY)) {
            return writePartitions(new Output()).int32(generation).toArray();
        }
        Map<Integer, byte[]> items = new TreeMap<>();
        byte[] rest = new Output().bytes(null).toArray();
        if (memberData != null && memberData.length > 0) {
            ByteBuffer in = ByteBuffer.wrap(memberData);
            items = readItems(in);
            rest = Wire.take(in, in.remaining());
        }
        items.put(TAG, writePartitions(new Output().int32(generation)).toArray());
        if (cooperative) { // under a cooperative strategy, a Go leader reads only the EXPECTING item
            items.put(EXPECTING, writePartitions(new Output()).toArray());
        }
        return write(items, rest);
    }

    /**
     * Returns user data that blocks the group's conversion to the consumer
     * protocol, or null. A member blocks it if it refuses conversion. Under an
     * own assignor, it also does if it states nothing.
     */
    static byte[] refusal(String protocol, byte[] memberData) {
        try {
            if (memberData == null) {
                return null;
            }
            byte[] stated = readItems(ByteBuffer.wrap(memberData)).get(CONVERSION);
            boolean blocks = stated == null ? !COOPERATIVE_STICKY.equals(protocol) : Arrays.equals(stated, REFUSED);
            byte[] reply = stated == null ? UNSTATED : stated;
            return blocks ? write(Map.of(CONVERSION, reply), new Output().bytes(null).toArray()) : null;
        } catch (ProtocolException e) {
            return null; // the user data is in another client's format
        }
    }

    private static byte[] write(Map<Integer, byte[]> items, byte[] rest) throws ProtocolException {
        Output framework = new Output();
        items.forEach((tag, value) -> framework.int8(tag).bytes(value));
        byte[] data = new Output().raw(HEAD).bytes(framework.toArray()).raw(rest).toArray();
        if (data.length > MAX_USER_DATA) {
            throw new ProtocolException(data.length + " bytes of user data; the limit is " + MAX_USER_DATA);
        }
        return data;
    }

    /** Returns the previous assignment in a member's user data, or null. */
    static Previous read(String protocol, byte[] userData) {
        if (userData == null) {
            return null;
        }
        try {
            ByteBuffer in = ByteBuffer.wrap(userData);
            if (protocol.equals(STICKY)) {
                List<TopicPartition> partitions = readPartitions(in);
                return new Previous(in.remaining() < Integer.BYTES ? -1 : in.getInt(), partitions);
            }
            in = ByteBuffer.wrap(readItems(in).getOrDefault(TAG, new byte[0]));
            return new Previous(Wire.need(in, Integer.BYTES).getInt(), readPartitions(in));
        } catch (ProtocolException e) {
            // Other clients may send any user data. assignctl gets the same
            // bytes, and reports them if they are malformed.
            return null;
        }
    }

    private static Map<Integer, byte[]> readItems(ByteBuffer in) throws ProtocolException {
        if (!Arrays.equals(Wire.take(in, HEAD.length), HEAD)) {
            throw new ProtocolException("the member data has an unknown format");
        }
        ByteBuffer framework = ByteBuffer.wrap(Wire.take(in, Wire.need(in, Integer.BYTES).getInt()));
        Map<Integer, byte[]> items = new TreeMap<>();
        while (framework.hasRemaining()) {
            items.put(framework.get() & 0xff, Wire.take(framework, Wire.need(framework, Integer.BYTES).getInt()));
        }
        return items;
    }

    private static List<TopicPartition> readPartitions(ByteBuffer in) throws ProtocolException {
        List<TopicPartition> partitions = new ArrayList<>();
        for (int topics = Wire.count(in); topics > 0; topics--) {
            String topic = new String(Wire.take(in, Wire.need(in, Short.BYTES).getShort()), UTF_8);
            for (int left = Wire.count(in); left > 0; left--) {
                partitions.add(new TopicPartition(topic, in.getInt()));
            }
        }
        return partitions;
    }

    static Map<String, List<Integer>> byTopic(List<TopicPartition> partitions) {
        Map<String, List<Integer>> topics = new TreeMap<>();
        for (TopicPartition each : partitions) {
            topics.computeIfAbsent(each.topic(), key -> new ArrayList<>()).add(each.partition());
        }
        return topics;
    }

    private Output writePartitions(Output out) {
        Map<String, List<Integer>> topics = byTopic(partitions);
        out.int32(topics.size());
        topics.forEach((topic, numbers) -> {
            byte[] name = topic.getBytes(UTF_8);
            out.int16(name.length).raw(name).int32s(numbers);
        });
        return out;
    }
}
