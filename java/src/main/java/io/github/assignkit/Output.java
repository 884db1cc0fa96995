package io.github.assignkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/** A growing big-endian buffer. It replaces DataOutputStream, which would take a lock for each byte. */
final class Output {
    private ByteBuffer buffer = ByteBuffer.allocate(256);

    Output int8(int value) {
        reserve(Byte.BYTES).put((byte) value);
        return this;
    }

    Output int16(int value) {
        reserve(Short.BYTES).putShort((short) value);
        return this;
    }

    Output int32(int value) {
        reserve(Integer.BYTES).putInt(value);
        return this;
    }

    Output int64(long value) {
        reserve(Long.BYTES).putLong(value);
        return this;
    }

    Output int32s(List<Integer> values) {
        int32(values.size());
        values.forEach(this::int32);
        return this;
    }

    Output raw(byte[] value) {
        reserve(value.length).put(value);
        return this;
    }

    Output bytes(byte[] value) {
        return value == null ? int32(-1) : int32(value.length).raw(value);
    }

    Output string(String value) {
        return bytes(value == null ? null : value.getBytes(UTF_8));
    }

    byte[] toArray() {
        return Arrays.copyOf(buffer.array(), buffer.position());
    }

    private ByteBuffer reserve(int size) {
        if (buffer.remaining() < size) {
            buffer = ByteBuffer.allocate(2 * buffer.capacity() + size).put(buffer.flip());
        }
        return buffer;
    }
}
