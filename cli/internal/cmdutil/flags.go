package cmdutil

import (
	"slices"
	"strings"
)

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
