package plugin

import (
	"context"
	"log/slog"
	"strings"
	"sync"
)

// maxRecords limits the log of a plugin whose messages all differ.
const maxRecords = 5

// firstRecords is a log handler that passes on only the first record with each
// message and stack. The checks make hundreds of calls, in which one bug logs the
// same stack repeatedly.
type firstRecords struct {
	slog.Handler
	seen *seenMessages // shared with derived handlers
}

type seenMessages struct {
	mu       sync.Mutex
	messages map[string]bool
	omitted  int
}

func newFirstRecords(next slog.Handler) *firstRecords {
	return &firstRecords{Handler: next, seen: &seenMessages{messages: map[string]bool{}}}
}

// Handle shortens a record's stack, and counts a record that it does not pass on.
func (h *firstRecords) Handle(ctx context.Context, record slog.Record) error {
	place := ""
	short := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	record.Attrs(func(attr slog.Attr) bool {
		switch attr.Key {
		case "stack":
			place = placesOf(attr.Value.String())
			attr.Value = slog.StringValue(place)
		case "traceback":
			call := lastCallOf(attr.Value.String())
			_, place, _ = strings.Cut(call, `", line `) // the file's folder differs for each process
			place, _, _ = strings.Cut(place, "\n")
			attr.Value = slog.StringValue(call)
		}
		short.AddAttrs(attr)
		return true
	})

	h.seen.mu.Lock()
	defer h.seen.mu.Unlock()
	key := record.Message + place
	if h.seen.messages[key] || len(h.seen.messages) == maxRecords {
		h.seen.omitted++
		return nil
	}
	h.seen.messages[key] = true
	return h.Handler.Handle(ctx, short)
}

// lastCallOf shortens a Python traceback to its innermost call and its exception.
func lastCallOf(traceback string) string {
	return traceback[max(0, strings.LastIndex(traceback, `File "`)):]
}

// placesOf shortens the stack of a Go panic to the first files and lines that led
// to it. Any other text stays as it is.
func placesOf(stack string) string {
	_, callers, found := strings.Cut(stack, "\npanic(")
	if !found {
		return stack
	}

	// Each call takes two lines: the function, and then its file, indented.
	const shown = 4
	var places []string
	for line := range strings.Lines(callers) {
		if place, ok := strings.CutPrefix(line, "\t"); ok {
			place, _, _ = strings.Cut(strings.TrimSpace(place), " +0x")
			places = append(places, place)
		}
	}
	places = places[min(len(places), 1):] // the first is panic's own
	return strings.Join(places[:min(len(places), shown)], " < ")
}

func (h *firstRecords) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &firstRecords{Handler: h.Handler.WithAttrs(attrs), seen: h.seen}
}

func (h *firstRecords) WithGroup(name string) slog.Handler {
	return &firstRecords{Handler: h.Handler.WithGroup(name), seen: h.seen}
}

// omitted returns the number of records that were not passed on.
func (h *firstRecords) omitted() int {
	h.seen.mu.Lock()
	defer h.seen.mu.Unlock()
	return h.seen.omitted
}
