package connect

import (
	"fmt"
	"io"
	"os"
)

// readSmall reads a file, and fails if it exceeds the size limit. It counts the
// bytes it reads, because Stat reports no size for a device such as /dev/zero.
func readSmall(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // the file was only read
	text, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(text)) > most {
		err = fmt.Errorf("%s is larger than %d KiB", path, most>>10)
	}
	if err != nil {
		return nil, err
	}
	return text, nil
}
