package input

import (
	"fmt"
	"io"
	"path/filepath"
	"time"
)

// ShowProgress reports to w how much has been read, until the returned function
// is called. On a terminal, it rewrites one line and erases it at the end. It
// prints nothing if reading finishes quickly.
func (s *Source) ShowProgress(w io.Writer, terminal bool) (stop func()) {
	interval := 10 * time.Second
	erase := ""
	end := "\n"
	if terminal {
		interval = time.Second
		erase = "\r\x1b[K"
		end = ""
	}
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for shown := ""; ; shown = erase {
			select {
			case <-time.After(interval):
				fmt.Fprint(w, erase, s.progress(), end)
			case <-stopping:
				fmt.Fprint(w, shown)
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

func (s *Source) progress() string {
	name, n := filepath.Base(s.Name), s.consumed.Load()
	if s.Size > 0 {
		return fmt.Sprintf("reading %.60s: %d%%", name, min(100, 100*n/s.Size))
	}
	return fmt.Sprintf("reading %.30s until it ends: %d MiB so far", name, n>>20)
}
