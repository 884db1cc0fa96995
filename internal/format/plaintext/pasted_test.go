package plaintext

import "testing"

func TestClean(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"empty", "", ""},
		{"line ends", "a\r\nb\rc\n\r\nd", "a\nb\nc\n\nd"},
		{"byte order marks of joined files", "\ufeffa\n\ufeffb", "a\nb"},
		{"spaces", "a:\u00a0\u200b\u20091\u2060\u200b", "a:  1"},
		{"JSON string", "{\"a\\\"\u00a0\u200b\":\u00a01}", "{\"a\\\"\u00a0\u200b\": 1}"},
		{"single quotes", "it's\u00a0'a\u00a0b'", "it's 'a\u00a0b'"},
		{"a quote ends with its line", "\"a\n\u00a0b", "\"a\n b"},
		{"joined emoji", "👩\u200d💻", "👩\u200d💻"},
		{"invalid UTF-8", "caf\xe9", "caf\xe9"},
	} {
		if got := string(Clean([]byte(c.in))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
