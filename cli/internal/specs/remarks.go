package specs

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// Attend makes the assignors print their warnings to standard error, each only
// once. Without Attend, warnings go to slog.Default(), which belongs to the
// program that embeds the CLI.
func Attend(io *iostreams.Streams, assignors ...strategy.Assignor) {
	logger := slog.New(&remarks{io: io, told: map[string]bool{}})
	for _, a := range assignors {
		describe.LogTo(a, logger)
	}
}

// remarks is a log handler that prints each text once. It ignores WithGroup and
// WithAttrs.
type remarks struct {
	io   *iostreams.Streams
	mu   sync.Mutex
	told map[string]bool
}

// Enabled accepts warnings and errors.
func (r *remarks) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

// Handle prints a record without its time.
func (r *remarks) Handle(_ context.Context, record slog.Record) error {
	var of []string
	record.Attrs(func(a slog.Attr) bool {
		of = append(of, a.Key+" "+a.Value.String())
		return true
	})
	text := r.io.Name + ": " + record.Message
	if len(of) > 0 {
		text += " (" + strings.Join(of, ", ") + ")"
	}
	text = output.Clean(text)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.told[text] {
		return nil
	}
	r.told[text] = true
	start := ""
	if r.io.ErrTerminal {
		start = "\r\x1b[K" // erase any progress line
	}
	_, err := fmt.Fprintf(r.io.Err, "%s%s\n", start,
		output.Terminal{Width: r.io.Width}.Wrap(nil, output.Cell{Text: text}))
	return err
}

// WithAttrs implements [slog.Handler].
func (r *remarks) WithAttrs([]slog.Attr) slog.Handler { return r }

// WithGroup implements [slog.Handler].
func (r *remarks) WithGroup(string) slog.Handler { return r }
