package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/charmbracelet/x/term"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// The enter sequence switches to the alternate screen, hides the cursor and
// disables line wrapping. The exit sequence undoes all three.
const (
	enter = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J"
	exit  = "\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// keyPoll is how often the key reader checks for cancellation.
const keyPoll = 50 * time.Millisecond

// terminal implements console on the process's standard streams.
type terminal struct {
	io     *iostreams.Streams
	fd     uintptr     // standard input
	before *term.State // the terminal settings to restore; nil if there is no keyboard
	stop   context.CancelFunc
	read   chan struct{} // closed when no more keys are read
	typed  chan byte
	last   []byte // the last frame drawn
}

func newTerminal(s *iostreams.Streams) *terminal { return &terminal{io: s} }

func (t *terminal) open() error {
	if f, ok := t.io.In.(interface{ Fd() uintptr }); ok && t.io.InTerminal {
		t.fd = f.Fd()
		before, err := term.MakeRaw(t.fd)
		if err != nil {
			return fmt.Errorf("the terminal: %w", err)
		}
		var ctx context.Context
		ctx, t.stop = context.WithCancel(context.Background())
		t.before = before
		t.read = make(chan struct{})
		t.typed = make(chan byte)
		go t.listen(ctx)
	}
	return t.io.Out.Send([]byte(enter))
}

// listen reads keys until ctx ends. It reads only when input is ready, because
// a blocked read cannot be cancelled.
func (t *terminal) listen(ctx context.Context) {
	defer close(t.read)
	var b [64]byte
	for ctx.Err() == nil {
		ready, err := readable(t.fd, keyPoll)
		if err != nil {
			return // the demo continues without keyboard input
		}
		if !ready {
			continue
		}
		n, err := t.io.In.Read(b[:])
		if err != nil {
			return
		}
		for _, k := range pressed(b[:n]) {
			select {
			case t.typed <- k:
			case <-ctx.Done():
				return
			}
		}
	}
}

// pressed returns the bytes of b that precede the first escape sequence, such
// as an arrow key.
func pressed(b []byte) []byte {
	keys, _, _ := bytes.Cut(b, []byte{'\x1b'})
	return keys
}

func (t *terminal) close() error {
	err := t.io.Out.Send([]byte(exit))
	if t.before == nil {
		return err
	}
	t.stop()
	if restored := term.Restore(t.fd, t.before); restored != nil {
		err = errors.Join(err, fmt.Errorf("the terminal: %w", restored))
	}
	select {
	case <-t.read:
	case <-time.After(10 * keyPoll): // the reader can stay blocked if input was wrongly reported as ready
	}
	return err
}

func (t *terminal) keys() <-chan byte { return t.typed }

func (t *terminal) size() (columns, rows int) {
	columns, rows = t.io.Width, 0
	if t.io.Size != nil {
		columns, rows = t.io.Size()
	}
	if rows <= 0 {
		rows = 24
	}
	return columns, rows
}

func (t *terminal) show(text []byte) error {
	if bytes.Equal(text, t.last) {
		return nil
	}
	t.last = bytes.Clone(text)
	return t.io.Out.Send(text)
}
