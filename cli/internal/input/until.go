package input

import (
	"context"
	"io"
)

// Until returns a reader whose Read fails as soon as ctx ends. A blocked read
// of r cannot be cancelled, so it is abandoned and its data is lost.
func Until(ctx context.Context, r io.Reader) io.Reader {
	return &interruptible{ctx: ctx, in: r, result: make(chan read, 1)}
}

type interruptible struct {
	ctx    context.Context //nolint:containedctx // io.Reader has no place for it
	in     io.Reader
	buf    []byte // buffer for the background read; must not be used while that read is pending
	result chan read
}

// A read is the result of one Read call.
type read struct {
	n   int
	err error
}

func (i *interruptible) Read(p []byte) (int, error) {
	if err := i.ctx.Err(); err != nil {
		return 0, err
	}
	if len(i.buf) < len(p) {
		i.buf = make([]byte, len(p))
	}
	buf := i.buf[:len(p)]
	go func() {
		n, err := i.in.Read(buf)
		i.result <- read{n, err}
	}()
	select {
	case r := <-i.result:
		copy(p, buf[:r.n])
		return r.n, r.err
	case <-i.ctx.Done():
		return 0, i.ctx.Err()
	}
}
