package root

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A plainSwitch is a boolean flag without the method IsBoolFlag, for which pflag
// would add "[=true|false]" to the help. Parsing does not use that method.
type plainSwitch struct{ pflag.Value }

// shortenSwitches makes the help of a command tree list boolean flags by their
// names alone.
func shortenSwitches(cmd *cobra.Command) {
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		shortenSwitches(sub)
	}
}
