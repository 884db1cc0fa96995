package root

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkPaths returns an error if a flag that names a file or a directory would
// take the next flag as its value, as in "--html --join=1". An unset shell
// variable causes that. The result includes the command that args selects.
func checkPaths(root *cobra.Command, args []string) (cmd *cobra.Command, err error) {
	// Other mistakes are reported when the command runs. ParseAll sets no value.
	cmd, args, _ = root.Find(args)
	_ = cmd.Flags().ParseAll(args, func(f *pflag.Flag, value string) error {
		kind := pathKind(f)
		if kind != "" && looksLikeFlag(cmd, value) && isNextArgument(args, f, value) {
			err = fmt.Errorf("--%s needs %s, but %q looks like a flag; if that is its name, write %q",
				f.Name, kind, value, "./"+value)
		}
		return err
	})
	return cmd, err
}

// pathKind says what a flag names, going by the placeholder in its help. It
// returns "" if the flag takes no path.
func pathKind(f *pflag.Flag) string {
	placeholder, _ := pflag.UnquoteUsage(f)
	switch {
	case placeholder == "FILE":
		return "a file"
	case placeholder == "NAME=FILE":
		return "a name and a file"
	case placeholder == "DIR":
		return "a directory"
	case f.Name == "workload":
		return "a name or a file"
	}
	return ""
}

// looksLikeFlag reports whether an argument begins with two dashes, or with one
// of the command's short flags.
func looksLikeFlag(cmd *cobra.Command, arg string) bool {
	name, dashed := strings.CutPrefix(arg, "-")
	if !dashed || name == "" {
		return false
	}
	return name[0] == '-' || cmd.Flags().ShorthandLookup(name[:1]) != nil
}

// isNextArgument reports whether a value follows its flag without "=".
func isNextArgument(args []string, f *pflag.Flag, value string) bool {
	for i := 1; i < len(args); i++ {
		named := args[i-1] == "--"+f.Name || f.Shorthand != "" && args[i-1] == "-"+f.Shorthand
		if named && args[i] == value {
			return true
		}
	}
	return false
}
