package root

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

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
