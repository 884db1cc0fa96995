package limited

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReadAllAcceptsInputAtTheLimit(t *testing.T) {
	data, err := ReadAll(bytes.NewReader(make([]byte, 1<<10)), 1<<10)

	if len(data) != 1<<10 || err != nil {
		t.Errorf("ReadAll() = %d bytes, %v, want 1024 bytes", len(data), err)
	}
}

func TestReadFileNamesPathAndLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, make([]byte, 1<<20+1), 0o600); err != nil {
		t.Fatal(err)
	}

	for limit, size := range map[int]string{64 << 10: "64 KiB", 1 << 20: "1 MiB"} {
		_, err := ReadFile(path, limit)
		if want := path + " is larger than " + size; !errors.Is(err, ErrTooLarge) || err.Error() != want {
			t.Errorf("ReadFile(%d) = %v, want %s", limit, err, want)
		}
	}
}
