package input

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestProgress(t *testing.T) {
	for _, test := range []struct {
		size     int64
		terminal bool
		wait     time.Duration
		want     string
	}{
		{8, true, 0, ""},
		{8, true, 1500 * time.Millisecond, "\r\x1b[Kreading log: 50%\r\x1b[K"},
		{-1, false, 15 * time.Second, "reading log until it ends: 0 MiB so far\n"},
	} {
		tune.Bubble(t, func(t *testing.T) {
			var out strings.Builder
			s := &Source{Name: "log", Size: test.size, raw: strings.NewReader("text")}
			stop := s.ShowProgress(&out, test.terminal)
			_, err := io.ReadAll(s)
			time.Sleep(test.wait)
			stop()
			if err != nil || out.String() != test.want {
				t.Errorf("got %q, %v; want %q", &out, err, test.want)
			}
		})
	}
}

func TestLargeGzipFailsAtFirstRead(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(bytes.Repeat([]byte("a"), 1<<20))
	_ = z.Close()
	for limit, fits := range map[int64]bool{1 << 20: true, 1<<20 - 1: false} {
		s := &Source{Name: "log", Size: int64(packed.Len()), raw: bytes.NewReader(packed.Bytes())}
		in, _ := s.Limit(limit)
		if _, err := in.Read(make([]byte, 1)); (err == nil) != fits {
			t.Errorf("limit %d: %v", limit, err)
		}
	}
}
