package plaintext

import "testing"

func TestDecode(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"empty", "", ""},
		{"line ends", "a\r\nb\rc\n\r\nd", "a\nb\nc\n\nd"},
		{"byte order marks of joined files", "\ufeffa\n\ufeffb", "a\nb"},
		{"UTF-16 LE", "\xff\xfea\x00\xe9\x00\r\x00\n\x00", "aé\n"},
		{"UTF-16 BE", "\xfe\xff\x00a\xd8\x3d\xde\x00", "a😀"},
		{"UTF-16 LE without a mark", "a\x00:\x00", "a:"},
		{"UTF-16 BE without a mark", "\x00a\x00:", "a:"},
		{"spaces", "a:\u00a0\u200b\u20091\u2060\u200b", "a:  1"},
		{"JSON string", "{\"a\\\"\u00a0\u200b\":\u00a01}", "{\"a\\\"\u00a0\u200b\": 1}"},
		{"single quotes", "it's\u00a0'a\u00a0b'", "it's 'a\u00a0b'"},
		{"a quote ends with its line", "\"a\n\u00a0b", "\"a\n b"},
		{"joined emoji", "👩\u200d💻", "👩\u200d💻"},
		{"invalid UTF-8", "caf\xe9", "caf\xe9"},
		{"binary", "\x00\x00\x00\x00\x01\x02", "\x00\x00\x00\x00\x01\x02"},
	} {
		if got := string(Decode([]byte(c.in))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
