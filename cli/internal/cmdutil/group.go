package cmdutil

import "github.com/spf13/cobra"

// GroupArgument lets a command accept the group name as a positional argument
// as well as with --group. Use it as the Args function of a cobra.Command.
func GroupArgument(cmd *cobra.Command, args []string) error {
	flag := cmd.Flags().Lookup("group")
	switch {
	case len(args) == 0:
		return nil
	case len(args) > 1:
		return Usage("unexpected argument %q; give only one group", args[1])
	case args[0] == "":
		return Usage("the group name is empty")
	case flag.Changed && flag.Value.String() != args[0]:
		return Usage("conflicting group names: %q and --group %q; give only one", args[0], flag.Value)
	}
	return cmd.Flags().Set("group", args[0])
}
