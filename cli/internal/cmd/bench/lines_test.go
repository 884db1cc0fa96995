package bench

import "testing"

func TestCSVText(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "join a-1": "join a-1", "=1+1": "'=1+1", "+a": "'+a", "-a": "'-a", "@a": "'@a",
		"\t=a": `'\t=a`, "\r=a": `'\r=a`, "a\n\x1b[2J": `a\n\x1b[2J`,
	} {
		if got := csvText(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
