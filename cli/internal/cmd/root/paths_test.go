package root

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

func eachFlag(cmd *cobra.Command, visit func(*cobra.Command, *pflag.Flag)) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { visit(cmd, f) })
	for _, sub := range cmd.Commands() {
		eachFlag(sub, visit)
	}
}

// parse checks a command line. It adds --help, so that no command runs.
func parse(t *testing.T, command, flags string) error {
	t.Helper()
	streams, _, _ := iostreams.Test("")
	return Run(t.Context(), strings.Fields(command+" --help "+flags), streams)
}

func TestPathFlagsTakeNoFlag(t *testing.T) {
	// This is wider than the rule, to find a flag with another placeholder.
	pathLike := regexp.MustCompile(`(?i)\b(file|dir|directory|folder|path|workload)s?\b`)
	streams, _, _ := iostreams.Test("")
	count := 0
	eachFlag(NewCommand(streams), func(cmd *cobra.Command, f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		if f.NoOptDefVal != "" || !pathLike.MatchString(f.Name+" "+placeholder) {
			return
		}
		count++
		command := strings.TrimPrefix(cmd.CommandPath(), streams.Name)
		for _, value := range []string{" --join=1", " --odd", " -h", " --"} {
			err := parse(t, command, "--"+f.Name+value)
			var usage *cmdutil.UsageError
			if !errors.As(err, &usage) || !strings.Contains(err.Error(), "--"+f.Name+" needs ") {
				t.Errorf("%s --%s%s = %v, want a usage error that names the flag", command, f.Name, value, err)
			}
		}
		for _, value := range []string{"=--odd", " ./--odd", " -", " -1.txt"} {
			err := parse(t, command, "--"+f.Name+value)
			if err != nil {
				t.Errorf("%s --%s%s = %v, want no error", command, f.Name, value, err)
			}
		}
	})
	if count < 100 {
		t.Errorf("flags with paths = %d, want at least 100", count)
	}
}

func TestPathRuleFollowsTheParser(t *testing.T) {
	for line, wantError := range map[string]bool{
		"simulate --html -ojson":             true,
		"bench -w --seed=1":                  true,
		"simulate --group --html --join=1":   false,
		"simulate -- --html --join=1":        false,
		"run program --tls-ca --its-own-one": false,
	} {
		command, flags, _ := strings.Cut(line, " ")
		err := parse(t, command, flags)
		if (err != nil) != wantError {
			t.Errorf("%s = %v, want an error: %t", line, err, wantError)
		}
	}
}
