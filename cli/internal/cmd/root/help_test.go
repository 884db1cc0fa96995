package root

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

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
