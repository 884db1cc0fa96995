package process

import (
	"errors"
	"io"
	"os"
	"time"
)

// These limit the reading of output after an exit, because a child of the
// plugin may hold the pipe and keep writing.
const (
	drainTime = 50 * time.Millisecond
	drainSize = 1 << 20 // Linux's default limit on the capacity of a pipe
)

// drain makes the pipe's reader stop waiting for output after drainTime.
func drain(pipe *os.File) {
	if err := pipe.SetReadDeadline(time.Now().Add(drainTime)); err != nil {
		// Pipes have no deadlines on Windows.
		time.AfterFunc(drainTime, func() { _ = pipe.Close() })
	}
}

// A pipeReader reads a plugin's output. After the pipe's deadline it still
// returns buffered output, so that a slow application does not lose the last
// lines.
type pipeReader struct {
	file *os.File
	late int // bytes read after the deadline
}

func (r *pipeReader) Read(p []byte) (int, error) {
	n, err := r.file.Read(p)
	if !errors.Is(err, os.ErrDeadlineExceeded) || r.late >= drainSize {
		return n, err
	}

	// After the deadline, Read fails even if the pipe still holds output.
	n = readBuffered(r.file, p)
	if n == 0 {
		return 0, io.EOF
	}
	r.late += n
	return n, nil
}
