package cmdutil

import (
	"strings"

	"github.com/spf13/cobra"
)

// UnknownCommand reports the arguments of a parent command as an unknown
// subcommand.
func UnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return Usage("unknown command %q; did you mean %q?", args[0], near[0])
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return Usage("unknown command %q; available commands: %s", args[0], strings.Join(names, ", "))
}
