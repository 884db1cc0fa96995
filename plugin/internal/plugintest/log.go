package plugintest

import (
	"strings"
	"sync"
)

// A Log records the lines that slog's text handler writes. It is safe
// for concurrent use.
type Log struct {
	mu    sync.Mutex
	lines []string
}

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, strings.TrimSpace(string(p)))
	return len(p), nil
}

// All returns the lines that contain the given text.
func (l *Log) All(text string) (out []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if strings.Contains(line, text) {
			out = append(out, line)
		}
	}
	return out
}

// Warnings returns the lines of level Warn and above, except panic stacks
// logged by the plugin.
func (l *Log) Warnings() (out []string) {
	for _, line := range append(l.All(" level=WARN "), l.All(" level=ERROR ")...) {
		if !strings.Contains(line, `msg="the assignor panicked"`) {
			out = append(out, line)
		}
	}
	return out
}
