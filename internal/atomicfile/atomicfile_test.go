package atomicfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestWriteLeavesTheOldOrTheNewContent(t *testing.T) {
	tests := []struct {
		name string
		err  error
		want string
	}{
		{name: "success", want: "new"},
		{name: "failure", err: errors.New("broken"), want: "old"},
	}

	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
				t.Fatal(err)
			}

			err := Write(path, 0o644, func(w io.Writer) error {
				_, _ = io.WriteString(w, "new")
				return c.err
			})

			if !errors.Is(err, c.err) {
				t.Errorf("Write() = %v, want %v", err, c.err)
			}
			if got, err := os.ReadFile(path); err != nil || string(got) != c.want {
				t.Errorf("ReadFile() = %q, %v, want %q", got, err, c.want)
			}
			if left, err := os.ReadDir(filepath.Dir(path)); err != nil || len(left) != 1 {
				t.Errorf("ReadDir() = %v, %v, want only the file", left, err)
			}
		})
	}
}
