// Package iostreams provides the standard streams of a command, and the
// properties of the terminal that they are connected to.
package iostreams

import (
	"bytes"
	"io"
	"os"
	"sync/atomic"

	"al.essio.dev/pkg/shellescape"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// Streams holds the standard streams for one run of the program. Only one
// goroutine may use them.
type Streams struct {
	Name string   // the program's name
	Args []string // arguments after the name

	In  io.Reader
	Out *Writer
	Err io.Writer

	ErrFile *os.File // the file that Err writes to, if any, for child processes

	InTerminal  bool // In is a terminal
	OutTerminal bool // Out is a terminal
	ErrTerminal bool // Err is a terminal
	Merged      bool // one reader sees both Out and Err
	Width       int  // output width in columns
	Color       bool // Out may be coloured

	// Size returns the terminal's current size, or zeros if unknown. It is nil
	// unless Out is a terminal with cursor movement.
	Size func() (columns, rows int)

	// Linger is the time that the command needs to shut down after an
	// interrupt, in nanoseconds. A command sets it before starting work that
	// needs cleanup.
	Linger atomic.Int64

	// Abort ends the command as an interrupt does, but with the given error. Any
	// goroutine may call it.
	Abort func(cause error)
}

// Test returns 80-column streams without colour, and the buffers for Out and
// Err. Flush Out before reading its buffer.
func Test(in string) (s *Streams, out, err *bytes.Buffer) {
	out, err = &bytes.Buffer{}, &bytes.Buffer{}
	s = &Streams{Name: "assignctl", In: bytes.NewBufferString(in), Out: NewWriter(out), Err: err, Width: 80}
	return s, out, err
}

// Command returns the shell-quoted command line. The result contains no
// passwords, because passwords are read from files or the environment.
func (s *Streams) Command() string { return s.command(s.Args) }

// Suggest returns the shell-quoted command with other arguments, on a line of
// its own, for the end of a message.
func (s *Streams) Suggest(args ...string) string { return "\n  " + s.command(args) }

func (s *Streams) command(args []string) string {
	return shellescape.QuoteCommand(append([]string{s.Name}, args...))
}

// Terminal returns the settings for text on standard output.
func (s *Streams) Terminal() output.Terminal { return output.Terminal{Width: s.Width, Color: s.Color} }

// TerminalFor is like [Streams.Terminal], but sets no width for -o wide.
func (s *Streams) TerminalFor(format output.Format) output.Terminal {
	if format == output.Wide {
		return output.Terminal{Color: s.Color}
	}
	return s.Terminal()
}
