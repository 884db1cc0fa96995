package cmdutil

import (
	"slices"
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

// A Flag is a flag with a value, as the user wrote it. Errors use it to show a
// corrected command line, also when parsing has stopped halfway.
type Flag struct {
	Name  string // with its dashes
	Value string // "" if it is missing
	index int    // of the argument that ends in the value
}

// CutFlags separates the flags with these names from the other arguments.
func CutFlags(args []string, names ...string) (flags []Flag, rest []string) {
	for i := 0; i < len(args); i++ {
		name, value, hasValue := strings.Cut(args[i], "=")
		if len(name) > 2 && slices.Contains(names, name[:2]) { // as in -ssticky
			name = name[:2]
			value = args[i][2:]
			hasValue = true
		}
		if !slices.Contains(names, name) {
			rest = append(rest, args[i])
			continue
		}
		if !hasValue && i+1 < len(args) && !strings.HasPrefix(args[i+1], "--") {
			i++
			value = args[i]
		}
		flags = append(flags, Flag{Name: name, Value: value, index: i})
	}
	return flags, rest
}

// Replace returns the flag's command line, in which one item of the flag's
// comma-separated value is replaced. It returns nil if there is no such item.
func (f Flag) Replace(args []string, item, replacement string) []string {
	items := strings.Split(f.Value, ",")
	i := slices.IndexFunc(items, func(s string) bool { return strings.TrimSpace(s) == item })
	if i < 0 {
		return nil
	}
	items[i] = replacement
	args = slices.Clone(args)
	args[f.index] = strings.TrimSuffix(args[f.index], f.Value) + strings.Join(items, ",")
	return args
}
