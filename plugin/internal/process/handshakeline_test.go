package process

import (
	"strings"
	"testing"
)

func TestParseHandshake(t *testing.T) {
	tests := map[string]struct {
		before  string
		version int
	}{
		"1|1|unix|/tmp/s|grpc|":            {version: 1},
		"1|1|unix|/tmp/s|grpc":             {version: 1},
		"1|1|unix|/tmp/s|grpc|QUJD|true":   {version: 1},
		"1|1|unix|/tmp/s|netrpc|":          {version: 1},
		"1|1|unix|/tmp/s":                  {version: 1},
		"progress: 11|1|unix|/tmp/s|grpc|": {before: "progress: 1", version: 1},
		"1|1|1|unix|/tmp/s|grpc|":          {before: "1|", version: 1},
		"1|2|tcp|127.0.0.1:80|grpc|QUJD":   {version: 2},
		"\xff\x001|1|unix||grpc|\xff":      {before: "\xff\x00", version: 1},
	}

	for line, want := range tests {
		before, got, ok := parseHandshake(line)
		if !ok || before != want.before || got != want.version {
			t.Errorf("parseHandshake(%q) = %q, %+v, %t, want %q, %+v, true",
				line, before, got, ok, want.before, want.version)
		}
	}
}

func TestParseHandshakeRefusesOtherLines(t *testing.T) {
	for _, line := range []string{
		"", "1", "1|1", "2|1|unix|/tmp/s|grpc|", "1|x|unix|/tmp/s|grpc|", "1|1|udp|x|grpc|",
		"1|1234567890|unix|x|grpc|", "1|1|unix|/tmp/s|GRPC|",
	} {
		if _, got, ok := parseHandshake(line); ok {
			t.Errorf("parseHandshake(%q) = %+v, want no handshake", line, got)
		}
	}
}

func FuzzParseHandshake(f *testing.F) {
	f.Add("1|1|unix|/tmp/s|grpc|QUJD")
	f.Add("11|1|tcp|x|grpc")

	f.Fuzz(func(t *testing.T, line string) {
		before, got, ok := parseHandshake(line)
		if !ok {
			return
		}

		rest, found := strings.CutPrefix(line, before)
		if !found || !strings.HasPrefix(rest, "1|") {
			t.Errorf("parseHandshake(%q) skips %q, want a prefix that ends before \"1|\"", line, before)
		}
		if got < 0 {
			t.Errorf("parseHandshake(%q) = %+v, want no negative version", line, got)
		}

		if skipped, again, ok := parseHandshake(rest); !ok || skipped != "" || again != got {
			t.Errorf("parseHandshake(%q) = %q, %+v, %t, want \"\", %+v, true", rest, skipped, again, ok, got)
		}
	})
}
