package brokerfaults

import (
	"bytes"
	"io"
	"os"
	"sync"
	"time"
)

// A pipe carries bytes in one direction. Unlike net.Pipe it has a buffer, as a
// socket does, so a write succeeds even if nobody reads. It has one reader.
type pipe struct {
	wake chan struct{} // has room for one

	mu       sync.Mutex
	data     bytes.Buffer
	deadline time.Time
	closed   bool
}

func newPipe() *pipe { return &pipe{wake: make(chan struct{}, 1)} }

// update changes the pipe under its lock and wakes the reader.
func (p *pipe) update(change func()) {
	p.mu.Lock()
	change()
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *pipe) close()                  { p.update(func() { p.closed = true }) }
func (p *pipe) setDeadline(t time.Time) { p.update(func() { p.deadline = t }) }

func (p *pipe) Write(b []byte) (n int, err error) {
	p.update(func() {
		if p.closed {
			err = io.ErrClosedPipe
			return
		}
		n, err = p.data.Write(b)
	})
	return n, err
}

func (p *pipe) Read(b []byte) (int, error) {
	for {
		p.mu.Lock()
		n, _ := p.data.Read(b) // fails only if it is empty
		closed, deadline := p.closed, p.deadline
		p.mu.Unlock()
		switch {
		case n > 0 || len(b) == 0:
			return n, nil
		case closed:
			return 0, io.EOF
		case deadline.IsZero():
			<-p.wake
		case !time.Now().Before(deadline):
			return 0, os.ErrDeadlineExceeded
		default:
			timer := time.NewTimer(time.Until(deadline))
			select {
			case <-p.wake:
			case <-timer.C:
			}
			timer.Stop()
		}
	}
}
