package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/term"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// Streams holds the program's input and output, and describes its terminal and
// environment. [OS] returns the Streams of the current process.
type Streams struct {
	Name string // the program name shown in output; the default is "assignctl"

	In       io.Reader
	Out, Err io.Writer

	InTerminal  bool // In is a terminal
	OutTerminal bool // Out is a terminal
	ErrTerminal bool // Err is a terminal; slow commands show their progress there
	Width       int  // the width of Out in columns; 0 if Out is not a terminal

	// Getenv looks up environment variables. COLUMNS overrides Width. NO_COLOR,
	// CLICOLOR, CLICOLOR_FORCE and TERM decide whether output uses colour. If
	// Getenv is nil, all these variables count as unset.
	Getenv func(string) string
}

// OS returns the streams, the terminal and the environment of the process.
func OS() Streams {
	s := Streams{Name: programName(os.Args), In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv}
	s.InTerminal = term.IsTerminal(os.Stdin.Fd())
	s.OutTerminal = term.IsTerminal(os.Stdout.Fd())
	s.ErrTerminal = term.IsTerminal(os.Stderr.Fd())
	if s.OutTerminal {
		s.Width, _, _ = term.GetSize(os.Stdout.Fd())
	}
	return s
}

// programName returns the executable's name without its directory or ".exe".
func programName(args []string) string {
	if len(args) == 0 || args[0] == "" {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(args[0]), ".exe")
}

func (s *Streams) name() string { return cmp.Or(s.Name, "assignctl") }

// internal converts s to the streams that commands use, resolving width and
// colour. The caller sets Out and Err.
func (s *Streams) internal() *iostreams.Streams {
	getenv := s.Getenv
	if getenv == nil {
		getenv = func(string) string { return "" }
	}
	internal := &iostreams.Streams{
		Name: s.name(), In: s.In,
		InTerminal: s.InTerminal, OutTerminal: s.OutTerminal, ErrTerminal: s.ErrTerminal,
		Width: columns(s.Width, getenv), Color: wantsColor(s.OutTerminal, getenv),
		Merged: s.OutTerminal && s.ErrTerminal || sameFile(s.Out, s.Err),
	}
	internal.ErrFile, _ = s.Err.(*os.File)
	if s.OutTerminal && getenv("TERM") != "dumb" {
		internal.Size = func() (int, int) { return size(s.Out, internal.Width) }
	}
	return internal
}

// sameFile reports whether two streams go to one file or pipe, as after 2>&1.
func sameFile(a, b io.Writer) bool {
	stat := func(w io.Writer) os.FileInfo {
		file, ok := w.(*os.File)
		if !ok {
			return nil
		}
		info, _ := file.Stat() // nil is the same as no file
		return info
	}
	return os.SameFile(stat(a), stat(b))
}

// size returns the terminal's current size. If the size is unknown, it returns
// the given width and 0 rows.
func size(out io.Writer, width int) (columns, rows int) {
	if f, ok := out.(term.File); ok {
		columns, rows, _ = term.GetSize(f.Fd())
	}
	columns = cmp.Or(columns, width)
	return columns, rows
}

// defaultWidth is the output width when there is no terminal, so that piped
// output is the same on every machine.
const defaultWidth = 80

func columns(terminal int, getenv func(string) string) int {
	if n, err := strconv.Atoi(getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	if terminal > 0 {
		return terminal
	}
	return defaultWidth
}

// wantsColor reports whether output should use colour. It follows the
// conventions at no-color.org and bixense.com/clicolors. Charm's colorprofile
// does not: it ignores NO_COLOR=yes and CLICOLOR=0.
func wantsColor(terminal bool, getenv func(string) string) bool {
	switch force := getenv("CLICOLOR_FORCE"); {
	case getenv("NO_COLOR") != "":
		return false
	case force != "" && force != "0":
		return true
	case !terminal || getenv("TERM") == "dumb":
		return false
	}
	return getenv("CLICOLOR") != "0"
}
