package plugin

import (
	"errors"
	"strings"

	host "github.com/assignkit/assignkit/plugin"
)

// Message formats an error for users, with a plugin's last output on separate
// lines.
func Message(err error) string {
	text := err.Error()
	e, ok := errors.AsType[*host.Error](err)
	if !ok {
		return text
	}
	tail := strings.TrimSpace(e.Stderr)
	lines := strings.Split(tail, "\n")
	before, after, found := strings.Cut(text, "; it wrote: "+strings.Join(lines, " | "))
	if !found || len(lines) == 1 {
		return text
	}
	text = before + "; it wrote:\n    " + strings.Join(lines, "\n    ")
	after = strings.TrimPrefix(after, "; ")
	if after != "" {
		text += "\n" + after
	}
	return text
}
