package plugin

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// inFlags names the flag wherever strategytest names only its option.
var inFlags = strings.NewReplacer("Options.Like", "--like")

// appendRule formats the result of one strategytest check.
func (o *testOptions) appendRule(dst []byte, name, demand string, faults []*strategytest.Fault) []byte {
	if len(faults) == 0 {
		return fmt.Appendf(dst, "ok    %s\n", name)
	}

	terminal := output.Terminal{Width: o.io.Width, Color: o.io.Color}
	dst = terminal.Wrap(dst, output.Cell{Text: fmt.Sprintf("FAIL  %s: %s", name, demand), Style: output.Bold})
	dst = append(dst, '\n')

	for _, f := range faults {
		lines := strings.Split(inFlags.Replace(f.Detail), "\n")
		if o.full && f.Group != nil {
			// The last line is the group, or only its size.
			lines[len(lines)-1] = string(groupjson.AppendGroup(nil, f.Group))
		}
		for _, line := range lines {
			dst = fmt.Appendf(dst, "      %s\n", output.Clean(line))
		}
	}
	return dst
}

// appendNotes formats the lines that [strategytest.Options.Notes] has got.
func (o *testOptions) appendNotes(dst []byte, notes string) []byte {
	terminal := output.Terminal{Width: o.io.Width, Color: o.io.Color}
	for line := range strings.Lines(inFlags.Replace(notes)) {
		dst = terminal.Wrap(dst, output.Cell{Text: output.Clean(strings.TrimSpace(line))})
		dst = append(dst, '\n')
	}
	return dst
}

// reportOmittedLog counts the log records that were left out.
func (o *testOptions) reportOmittedLog() {
	if omitted := o.log.omitted(); omitted > 0 {
		fmt.Fprintf(o.io.Err, "%s: left out %s of the plugin's log; --full shows all\n",
			o.io.Name, words.Count(omitted, "more line"))
	}
}
