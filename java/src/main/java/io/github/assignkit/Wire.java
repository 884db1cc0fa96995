package io.github.assignkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Share;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Group.Topic;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;

/** The messages of the pipe protocol that "assignctl serve" speaks. */
final class Wire {
    static final int VERSION = 2;
    static final int MAX_GREETING = 1 << 20;
    private static final int MAX_MESSAGE = 256 << 20;

    /**
     * The first message that assignctl sends after it starts.
     *
     * @param hooks whether the strategy needs to hear of every join and assignment
     * @param polls whether the policy can change while the process runs
     */
    record Greeting(String name, boolean cooperative, boolean hooks, boolean polls) { }

    /** Either an error, or an assignment for each member with an optional warning. */
    record Response(String error, String warning, List<Share> shares, boolean degraded) { }

    /**
     * Holds either an error or a member's user data. If {@code changed} is
     * true, a static member's assignment may be outdated, or the policy that a
     * poll asked about would move partitions.
     */
    record MemberResponse(String error, byte[] userData, boolean changed) { }

    /** A request. The encoder takes the timeout in milliseconds. The limit is the maximum response size. */
    record Request<T>(IntFunction<byte[]> encoder, int limit, Decoder<T> decoder) { }

    interface Decoder<T> {
        T decode(ByteBuffer in) throws ProtocolException;
    }

    private Wire() { }

    static Greeting decodeGreeting(ByteBuffer in) throws ProtocolException {
        if (!"assignkit".equals(string(in))) {
            throw new ProtocolException("the first message is not assignctl's greeting");
        }
        int version = need(in, Integer.BYTES).getInt();
        if (version != VERSION) {
            throw new ProtocolException("assignctl has version " + version + " of the pipe protocol, and "
                    + "assignkit-assignor.jar has version " + VERSION + "; upgrade "
                    + (version < VERSION ? "assignctl to the jar's release" : "the jar to assignctl's release"));
        }
        String name = string(in);
        if (name == null || name.isEmpty()) {
            throw new ProtocolException("the greeting names no protocol");
        }
        return new Greeting(name, bool(in), bool(in), bool(in));
    }

    static Request<Response> request(Group group) {
        return new Request<>(ms -> encodeRequest(group, ms), maxResponse(group), in -> decodeResponse(in, group));
    }

    static Request<MemberResponse> memberRequest(int kind, Output fields) {
        return new Request<>(ms -> sized(new Output().int32(0).int8(kind).int32(ms).raw(fields.toArray())),
                MAX_GREETING, in -> {
                    String error = string(in);
                    return error != null ? new MemberResponse(error, null, false)
                            : new MemberResponse(null, bytes(in), bool(in));
                });
    }

    /** Returns a request, preceded by its size. */
    static byte[] encodeRequest(Group group, int timeoutMs) {
        Output out = new Output().int32(0).int8(group.side() == Side.CLIENT ? 1 : 2).int32(timeoutMs);
        out.int32(group.topics().size());
        for (Topic topic : group.topics()) {
            out.string(topic.name());
            out.int64(topic.id().getMostSignificantBits()).int64(topic.id().getLeastSignificantBits());
            out.int32(topic.partitions()).int32(topic.racks().size());
            for (List<String> racks : topic.racks()) {
                out.int32(racks.size());
                racks.forEach(out::string);
            }
        }
        out.int32(group.members().size());
        for (Member member : group.members()) {
            out.string(member.id()).string(member.instanceId()).string(member.rack()).int32(member.generation());
            out.int32(member.subscribed().cardinality());
            member.subscribed().stream().forEach(out::int32);
            out.int32(member.owned().size());
            member.owned().forEach((topic, partitions) -> out.int32(topic).int32s(partitions));
            out.bytes(member.userData());
        }
        return sized(out.string(group.name()));
    }

    private static byte[] sized(Output out) {
        byte[] message = out.toArray();
        ByteBuffer.wrap(message).putInt(message.length - Integer.BYTES);
        return message;
    }

    /** Returns a generous bound on the size of a response for the group. */
    static int maxResponse(Group group) {
        long size = (1 << 20) + 12L * group.partitionCount() + (128L << 10) * group.members().size();
        return (int) Math.min(size, MAX_MESSAGE);
    }

    /** Decodes a response and checks that the assignment is valid for the group. */
    static Response decodeResponse(ByteBuffer in, Group group) throws ProtocolException {
        String error = string(in);
        if (error != null) {
            return new Response(error, null, null, false);
        }
        String warning = string(in);
        int members = count(in);
        if (members != group.members().size()) {
            throw new ProtocolException("assignments for " + members + " members, not " + group.members().size());
        }
        BitSet[] held = group.held();
        BitSet[] assigned = group.partitionSets();
        List<Share> shares = new ArrayList<>();
        for (Member member : group.members()) {
            Map<Integer, List<Integer>> partitions = new TreeMap<>();
            for (int topics = count(in); topics > 0; topics--) {
                int index = need(in, Integer.BYTES).getInt();
                if (index < 0 || !member.subscribed().get(index)) {
                    throw new ProtocolException(member.id() + " does not subscribe to the topic with index " + index);
                }
                Topic topic = group.topics().get(index);
                for (int left = count(in); left > 0; left--) {
                    int partition = in.getInt();
                    if (partition < 0 || partition >= topic.partitions()) {
                        throw new ProtocolException(topic + "-" + partition + " does not exist");
                    }
                    if (assigned[index].get(partition)) {
                        throw new ProtocolException(topic + "-" + partition + " is assigned twice");
                    }
                    if (held[index].get(partition) && !member.owns(index, partition)) {
                        throw new ProtocolException(topic + "-" + partition + " moves before it is revoked");
                    }
                    assigned[index].set(partition);
                    partitions.computeIfAbsent(index, key -> new ArrayList<>()).add(partition);
                }
            }
            shares.add(new Share(partitions, bytes(in)));
        }
        return new Response(null, warning, shares, bool(in));
    }

    /** Reads the length of a list whose elements have four bytes or more. */
    static int count(ByteBuffer in) throws ProtocolException {
        int count = need(in, Integer.BYTES).getInt();
        need(in, (long) count * Integer.BYTES);
        return count;
    }

    /** Returns the buffer, or throws if fewer than size bytes remain. */
    static ByteBuffer need(ByteBuffer in, long size) throws ProtocolException {
        if (size < 0 || size > in.remaining()) {
            throw new ProtocolException("a field needs " + size + " bytes, and " + in.remaining() + " are left");
        }
        return in;
    }

    static byte[] take(ByteBuffer in, int size) throws ProtocolException {
        need(in, size);
        byte[] bytes = new byte[size];
        in.get(bytes);
        return bytes;
    }

    private static boolean bool(ByteBuffer in) throws ProtocolException {
        return need(in, 1).get() != 0;
    }

    private static byte[] bytes(ByteBuffer in) throws ProtocolException {
        int size = need(in, Integer.BYTES).getInt();
        return size == -1 ? null : take(in, size);
    }

    private static String string(ByteBuffer in) throws ProtocolException {
        byte[] bytes = bytes(in);
        return bytes == null ? null : new String(bytes, UTF_8);
    }
}
