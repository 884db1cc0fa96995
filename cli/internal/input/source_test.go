package input

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestLimit(t *testing.T) {
	const text = "0123456789"
	name := filepath.Join(t.TempDir(), "digits")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{name, Stdin} {
		for most, fits := range map[int64]bool{9: false, 10: true, 11: true} {
			src, err := Open(from, strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			got, err := readLimited(src, most)
			if fits != (err == nil) || fits != bytes.Equal(got, []byte(text)) {
				t.Errorf("%s, at most %d bytes: %q, %v", from, most, got, err)
			}
			if err := src.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

func readLimited(src *Source, most int64) ([]byte, error) {
	r, err := src.Limit(most)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func TestCheckFiles(t *testing.T) {
	dir := t.TempDir()
	var usage *cmdutil.UsageError
	if err := CheckFiles([]string{Stdin, Stdin}); !errors.As(err, &usage) {
		t.Errorf("standard input twice: %v", err)
	}
	if err := CheckFiles([]string{Stdin, dir}); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("a directory: %v", err)
	}
	if err := CheckFiles([]string{filepath.Join(dir, "missing")}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := CheckFiles([]string{Stdin}); err != nil {
		t.Error(err)
	}
}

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

func TestUntilReadsAll(t *testing.T) {
	text := strings.Repeat("a line\n", 1000)
	if err := iotest.TestReader(Until(context.Background(), iotest.HalfReader(strings.NewReader(text))), []byte(text)); err != nil {
		t.Error(err)
	}
}

// TestUntilEnds interrupts a blocked read. Later reads must fail immediately.
func TestUntilEnds(t *testing.T) {
	in, out := io.Pipe()
	defer out.Close()
	ctx, cancel := context.WithCancel(context.Background())
	r := Until(ctx, in)
	read := make(chan error, 1)
	go func() {
		_, err := r.Read(make([]byte, 10))
		read <- err
	}()
	cancel()
	if err := <-read; !errors.Is(err, context.Canceled) {
		t.Errorf("the read that waited returned %v", err)
	}
	if _, err := r.Read(make([]byte, 20)); !errors.Is(err, context.Canceled) {
		t.Errorf("the one after it returned %v", err)
	}
}
