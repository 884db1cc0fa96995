// Package limited reads input up to a size limit, so that a wrong path, such as
// a device, cannot exhaust memory. It fails instead of truncating.
package limited

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrTooLarge means that the input exceeds its limit. The error that wraps it
// completes a sentence about the input, as in "is larger than 16 MiB".
var ErrTooLarge = errors.New("is larger")

// ReadAll reads at most limit bytes, which is a whole number of KiB. If there
// are more, it returns [ErrTooLarge].
func ReadAll(in io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	switch {
	case err != nil:
		return nil, err
	case len(data) <= limit:
		return data, nil
	case limit%(1<<20) == 0:
		return nil, fmt.Errorf("%w than %d MiB", ErrTooLarge, limit>>20)
	}
	return nil, fmt.Errorf("%w than %d KiB", ErrTooLarge, limit>>10)
}

// ReadFile is [ReadAll] for a file. Its errors name the path.
func ReadFile(path string, limit int) ([]byte, error) {
	file, err := os.Open(path) //nolint:gosec // the user names the file
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // the file was only read

	data, err := ReadAll(file, limit)
	if errors.Is(err, ErrTooLarge) {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return data, err
}
