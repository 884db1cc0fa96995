// Package readiness collects the reasons why a consumer or reader is not ready.
package readiness

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Problems are what keeps work from progressing right now, each under a key of
// its reporter's choice. The zero value is empty. It is safe for concurrent use.
type Problems struct {
	mu  sync.Mutex
	all map[any]problem
}

type problem struct {
	err  error
	from time.Time // when it starts to count
}

// Set records a problem that counts after a grace period. If the key has one
// already, only its error changes.
func (p *Problems) Set(key any, grace time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	was, ok := p.all[key]
	if !ok {
		was.from = time.Now().Add(grace)
	}
	if p.all == nil {
		p.all = map[any]problem{}
	}
	p.all[key] = problem{err, was.from}
}

// Clear removes a key's problem, if it has one.
func (p *Problems) Clear(key any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.all, key)
}

// During records a problem until the returned function is called.
func (p *Problems) During(grace time.Duration, err error) (over func()) {
	key := new(byte)
	p.Set(key, grace, err)
	return func() { p.Clear(key) }
}

// Call runs the application's code, which is a problem if it takes long.
func (p *Problems) Call(what string, grace time.Duration, f func() error) error {
	defer p.During(grace, fmt.Errorf("consumer: %s has not returned for %v", what, grace))()
	return f()
}

// Errors returns the problems that count, sorted and without repeats.
func (p *Problems) Errors() (errs []error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	byText := map[string]error{}
	for _, is := range p.all {
		if !time.Now().Before(is.from) {
			byText[is.err.Error()] = is.err
		}
	}
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		errs = append(errs, byText[text])
	}
	return errs
}
