package plugin

import (
	"context"
	"time"
)

// replace starts a new version of the plugin, and switches to it if it passes
// the self-test. The old process finishes its calls and exits, unless a host
// keeps its version.
func (s *supervisor) replace(ctx context.Context, next *image, timeout time.Duration) error {
	if !s.enterClearing() {
		return s.fail("upgrade", ErrClosed)
	}
	defer s.clearing.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closed, cancel)()
	p, err := s.start(ctx, "upgrade", next, newOutput(s.log, &s.spell))
	if err == nil {
		err = s.tested(ctx, p, timeout)
		if err != nil {
			s.discard(p)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.closed.Err() != nil {
		s.discard(p)
		err = s.fail("upgrade", ErrClosed)
	}
	if err != nil {
		s.dropUnused(next)
		return err
	}
	if s.image != nil {
		s.replaced = append(s.replaced, s.image)
	}
	s.image, s.gone = next, nil
	s.adopt(p)
	s.retireUnkept()
	return nil
}

// dismiss stops each version once its calls finish. Later calls fail with err.
func (s *supervisor) dismiss(err error) {
	if !s.enterClearing() {
		return
	}
	defer s.clearing.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.image != nil {
		s.replaced = append(s.replaced, s.image)
	}
	s.image, s.gone = nil, err
	s.retireUnkept()
}

// test runs the self-test, with a timeout for each call.
func (s *supervisor) test(ctx context.Context, timeout time.Duration) error {
	p, err := s.acquire(ctx)
	if err != nil {
		return err
	}
	defer s.release(p)
	return s.tested(ctx, p, timeout)
}

func (s *supervisor) tested(ctx context.Context, p *process, timeout time.Duration) error {
	err := selfTest(ctx, p, timeout)
	if err == nil {
		return nil
	}
	e := s.fail("self-test", err)
	e.Stderr = p.out.last()
	return e
}
