package parttest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

// A Journal lists what has happened in a test. It is safe for concurrent use.
type Journal struct {
	T *testing.T

	mu      sync.Mutex
	entries []string
}

// Notef adds an entry.
func (j *Journal) Notef(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, fmt.Sprintf(format, args...))
}

// Fail notes an error that would end Run.
func (j *Journal) Fail(err error) { j.Notef("failed: %v", err) }

// Take waits until all goroutines are idle, and removes and returns the
// entries.
func (j *Journal) Take() []string {
	synctest.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	entries := j.entries
	j.entries = nil
	return entries
}

// Expect compares the result of Take.
func (j *Journal) Expect(want ...string) {
	j.T.Helper()
	got := j.Take()
	if !slices.Equal(got, want) {
		j.T.Errorf("got  %q\nwant %q", got, want)
	}
}

// Is ends the test unless err is want, which may be nil.
func (j *Journal) Is(err, want error) {
	j.T.Helper()
	if !errors.Is(err, want) {
		j.T.Fatalf("got error %v, want %v", err, want)
	}
}

// Equal compares two values as they are printed.
func (j *Journal) Equal(got, want any) {
	j.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		j.T.Errorf("got %v, want %v", got, want)
	}
}
