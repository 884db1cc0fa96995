package root

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// eachCommand runs a subtest for every command. path omits the program's name.
func eachCommand(t *testing.T, test func(t *testing.T, cmd *cobra.Command, path string)) {
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		if cmd.IsAdditionalHelpTopicCommand() {
			return
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "assignctl")
		t.Run(cmd.CommandPath(), func(t *testing.T) { test(t, cmd, path) })
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	root := NewCommand(&iostreams.Streams{Name: "assignctl"})
	root.InitDefaultHelpCmd()
	walk(root)
}

// outputOf runs the program under a name, and returns its standard output.
func outputOf(t *testing.T, name, args string) string {
	t.Helper()
	streams, out, _ := iostreams.Test("")
	streams.Name = name
	if err := Run(t.Context(), strings.Fields(args), streams); err != nil {
		t.Fatalf("%s: %v, want no error", args, err)
	}
	if err := streams.Out.Flush(); err != nil {
		t.Fatalf("Flush() = %v, want no error", err)
	}
	return out.String()
}

func TestRenamedProgramKeepsManualPaths(t *testing.T) {
	pages := regexp.MustCompile(`docs/\S+`)
	eachCommand(t, func(t *testing.T, _ *cobra.Command, path string) {
		original := outputOf(t, "assignctl", "help"+path)
		renamed := outputOf(t, "assignctl-new", "help"+path)
		got := pages.FindAllString(renamed, -1)
		want := pages.FindAllString(original, -1)
		if !slices.Equal(got, want) {
			t.Errorf("pages = %q, want %q", got, want)
		}
		if strings.Contains(renamed, "-new-new") || strings.Contains(renamed, "assignctl ") {
			t.Errorf("want the name assignctl-new throughout, got:\n%s", renamed)
		}
	})
}

func TestHelpStartsWithPurposeUsageAndExamples(t *testing.T) {
	const screenLines = 24
	opening := regexp.MustCompile(`^(.{1,80}\n){1,3}\nUsage:\n(  .+\n)+\nExamples:\n(  .{1,78}\n)+`)
	eachCommand(t, func(t *testing.T, _ *cobra.Command, path string) {
		for _, args := range []string{path + " --help", "help" + path} {
			help := outputOf(t, "assignctl", args)
			first := opening.FindString(help)
			rest := help[len(first):]
			if first == "" || !strings.HasPrefix(rest, "\n") || !strings.Contains(rest, "\nFlags:\n") {
				t.Fatalf("%s: want 1 to 3 lines of purpose, usage, examples and flags, got:\n%s", args, help)
			}
			if lines := strings.Count(first, "\n"); lines > screenLines {
				t.Errorf("%s: the examples end at line %d, want at most %d", args, lines, screenLines)
			}
		}
	})
}

// Someone with only the executable has no manual.
func TestHelpCommandPrintsTheWholeDescription(t *testing.T) {
	eachCommand(t, func(t *testing.T, cmd *cobra.Command, path string) {
		full := outputOf(t, "assignctl", "help"+path)
		short := outputOf(t, "assignctl", path+" --help")
		pointer := "'assignctl help" + path + "'"
		for paragraph := range strings.SplitSeq(strings.TrimSpace(cmd.Long), "\n\n") {
			if !strings.Contains(full, paragraph) {
				t.Errorf("help lacks %q, want every paragraph", paragraph)
			}
			if !strings.Contains(short, paragraph) && !strings.Contains(short, pointer) {
				t.Errorf("--help lacks %q, want it or %s", paragraph, pointer)
			}
		}
	})
}

func TestHelpNamesPagesThatExist(t *testing.T) {
	pages := regexp.MustCompile(`docs/\S+\.md`)
	eachCommand(t, func(t *testing.T, _ *cobra.Command, path string) {
		for _, page := range pages.FindAllString(outputOf(t, "assignctl", path+" --help"), -1) {
			if _, err := os.Stat("../../../../" + page); err != nil {
				t.Errorf("%v, want a page of the manual", err)
			}
		}
	})
}

// flagLine matches the line on which the help of a flag begins.
var flagLine = regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([a-z-]+)`)

// listedFlags returns the names of the flags that a text lists, sorted.
func listedFlags(text string) []string {
	var names []string
	for _, match := range flagLine.FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return names
}

func TestHelpListsEachFlagOnce(t *testing.T) {
	eachCommand(t, func(t *testing.T, cmd *cobra.Command, path string) {
		cmd.InitDefaultHelpFlag()
		var want []string
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			if !flag.Hidden {
				want = append(want, flag.Name)
			}
		})
		slices.Sort(want)

		_, flags, _ := strings.Cut(outputOf(t, "assignctl", path+" --help"), "\nFlags:\n")

		if got := listedFlags(flags); !slices.Equal(got, want) {
			t.Errorf("--help lists %q, want %q", got, want)
		}
	})
}

// A command that outgrows the limit needs a row in flagGroups.
func TestEachHeadingHasAFewFlags(t *testing.T) {
	const limit = 16
	eachCommand(t, func(t *testing.T, cmd *cobra.Command, _ string) {
		cmd.InitDefaultHelpFlag()

		for section := range strings.SplitSeq(FlagUsages(cmd, 0), "\n\n") {
			if n := len(listedFlags(section)); n == 0 || n > limit {
				t.Errorf("this section has %d flags, want 1 to %d:\n%s", n, limit, section)
			}
		}
	})
}
