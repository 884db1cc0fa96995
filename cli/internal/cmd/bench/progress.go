package bench

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// A bar is a one-line progress bar, erased when the run ends.
type bar struct {
	out   io.Writer // nil if the bar is disabled
	total int
	next  time.Time // earliest time of the next redraw
	shown bool
}

const (
	barAfter = 500 * time.Millisecond // shorter runs show no bar
	barEvery = 100 * time.Millisecond
	barWidth = 24
)

func newBar(s *iostreams.Streams, total int) *bar {
	b := &bar{total: total, next: time.Now().Add(barAfter)}
	if s.ErrTerminal {
		b.out = s.Err
	}
	return b
}

// show updates the bar with the number of finished runs and the latest one's
// name.
func (b *bar) show(done int, what string) {
	now := time.Now()
	if b.out == nil || now.Before(b.next) {
		return
	}
	b.next, b.shown = now.Add(barEvery), true
	fmt.Fprint(b.out, "\r\x1b[K"+draw(done, b.total, what))
}

// draw renders the bar in at most 79 columns.
func draw(done, total int, what string) string {
	full := done * barWidth / max(1, total)
	text := fmt.Sprintf("[%s%s] %d of %d runs", strings.Repeat("#", full), strings.Repeat(".", barWidth-full), done, total)
	if room := 79 - len(text) - 2; len(what) <= room {
		text += "  " + what
	}
	return text
}

func (b *bar) clear() {
	if b.shown {
		fmt.Fprint(b.out, "\r\x1b[K")
	}
}
