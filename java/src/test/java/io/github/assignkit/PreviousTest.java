package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PreviousTest {
    private static final HexFormat HEX = HexFormat.of();

    /** Returns user data with this value of the item conversion, or without that item. */
    private static String envelope(String conversion) {
        String items = conversion == null ? "00000000" : "00000006" + "11" + "00000001" + conversion;
        return "ffffffff616b697401" + items + "ffffffff";
    }

    @ParameterizedTest
    @CsvSource({
        "cooperative-mine, , 03",
        "cooperative-mine, 01, ",
        "cooperative-sticky, , ",
        "cooperative-sticky, 02, 02",
    })
    void fallbackBlocksConversionAsTheProcessDoes(String protocol, String stated, String reply) {
        byte[] refusal = Previous.refusal(protocol, HEX.parseHex(envelope(stated)));

        assertEquals(reply == null ? null : envelope(reply), refusal == null ? null : HEX.formatHex(refusal));
    }
}
