package plugin

import (
	"strings"
	"sync"
)

// A logRecorder records the lines that slog's text handler writes. It is safe
// for concurrent use.
type logRecorder struct {
	mu    sync.Mutex
	lines []string
}

func (r *logRecorder) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, strings.TrimSpace(string(p)))
	return len(p), nil
}

// all returns the lines that contain the given text.
func (r *logRecorder) all(text string) (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.lines {
		if strings.Contains(l, text) {
			out = append(out, l)
		}
	}
	return out
}

// warnings returns the lines of level Warn and above, except panic stacks
// logged by the plugin.
func (r *logRecorder) warnings() (out []string) {
	for _, l := range append(r.all(" level=WARN "), r.all(" level=ERROR ")...) {
		if !strings.Contains(l, `msg="the assignor panicked"`) {
			out = append(out, l)
		}
	}
	return out
}
