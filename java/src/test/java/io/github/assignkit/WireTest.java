package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Side;
import io.github.assignkit.Group.Topic;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.junit.jupiter.api.Test;

class WireTest {
    private static final Group GROUP = new Group(Side.CLIENT, true,
            List.of(new Topic("orders", Uuid.ZERO_UUID, 3, List.of())),
            List.of(member("a", 1, List.of(0)), member("b", 1, List.of()), member("c", 0, List.of())));

    @Test
    void invalidAssignmentsAreRejected() {
        assertRejected("orders-3 does not exist", assigning(List.of(3), List.of()));
        assertRejected("orders--1 does not exist", assigning(List.of(-1), List.of()));
        assertRejected("orders-1 is assigned twice", assigning(List.of(1), List.of(1)));
        assertRejected("orders-0 moves before it is revoked", assigning(List.of(), List.of(0)));
        assertRejected("c does not subscribe", FakeProcess.response(List.of(List.of(), List.of(), List.of(1))));
        assertRejected("for 2 members, not 3", FakeProcess.response(List.of(List.of(), List.of())));
        assertRejected("index -5", new Output().string(null).string(null).int32(3).int32(1).int32(-5).int32(0));
    }

    @Test
    void truncatedResponsesAreRejected() throws ProtocolException {
        byte[] valid = assigning(List.of(0), List.of(1, 2)).toArray();
        assertEquals(Map.of(0, List.of(1, 2)),
                Wire.decodeResponse(ByteBuffer.wrap(valid), GROUP).shares().get(1).partitions());
        for (int size = 0; size < valid.length; size++) {
            ByteBuffer truncated = ByteBuffer.wrap(valid, 0, size);
            assertThrows(ProtocolException.class, () -> Wire.decodeResponse(truncated, GROUP));
        }
    }

    @Test
    void laterVersionIsRejected() {
        ByteBuffer greeting = ByteBuffer.wrap(new Output().string("assignkit").int32(3).toArray());
        assertEquals("assignctl has version 3 of the pipe protocol, and assignkit-assignor.jar has version 2; "
                + "upgrade the jar to assignctl's release",
                assertThrows(ProtocolException.class, () -> Wire.decodeGreeting(greeting)).getMessage());
    }

    @Test
    void samplesOfTheGoSideMatch() throws IOException {
        Group classic = new Group(Side.CLIENT, false,
                List.of(new Topic("orders", Uuid.ZERO_UUID, 2, List.of(List.of("a", "b"), List.of("b"))),
                        new Topic("payments", Uuid.ZERO_UUID, 1, List.of(List.of()))),
                List.of(new Member("m1", "gold-1", "a", 7, bits(3), Map.of(0, List.of(0, 1)), new byte[] {1, 2, 3}),
                        new Member("m2", null, null, -1, bits(1), Map.of(), null)), "g");
        Group broker = new Group(Side.BROKER, false,
                List.of(new Topic(null, new Uuid(1, 2), 2, List.of(List.of("a"), List.of("b")))),
                List.of(new Member("m1", "gold-1", "a", -1, bits(1), Map.of(0, List.of(1)), null)));
        assertArrayEquals(sample("request-classic").array(), Wire.encodeRequest(classic, 5000));
        assertArrayEquals(sample("request-broker").array(), Wire.encodeRequest(broker, 500));
        assertEquals(new Wire.Greeting("cooperative-sticky", true, false, true),
                Wire.decodeGreeting(sample("greeting")));
        assertEquals("it failed", Wire.decodeResponse(sample("response-error"), classic).error());
        Wire.Response response = Wire.decodeResponse(sample("response"), classic);
        assertEquals("careful", response.warning());
        assertTrue(response.degraded());
        assertEquals(Map.of(0, List.of(0), 1, List.of(0)), response.shares().get(0).partitions());
        assertArrayEquals(new byte[] {4, 5}, response.shares().get(0).userData());
    }

    static ByteBuffer sample(String name) throws IOException {
        byte[] message = Files.readAllBytes(Path.of("../internal/format/pipe/testdata", name + ".bin"));
        return ByteBuffer.wrap(message).position(Integer.BYTES);
    }

    private static BitSet bits(long bits) {
        return BitSet.valueOf(new long[] {bits});
    }

    private static void assertRejected(String reason, Output response) {
        String message = assertThrows(ProtocolException.class,
                () -> Wire.decodeResponse(ByteBuffer.wrap(response.toArray()), GROUP)).getMessage();
        assertTrue(message.contains(reason), message);
    }

    private static Output assigning(List<Integer> first, List<Integer> second) {
        return new Output().string(null).string(null).int32(3)
                .int32(1).int32(0).int32s(first).bytes(null)
                .int32(1).int32(0).int32s(second).bytes(null)
                .int32(0).bytes(null).int8(0);
    }

    private static Member member(String id, long topicBits, List<Integer> owned) {
        return new Member(id, null, null, 1, bits(topicBits), Map.of(0, owned), null);
    }
}
