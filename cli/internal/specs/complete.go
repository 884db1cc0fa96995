package specs

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// CompleteFlag registers shell completion of strategy names. Pass several=true
// if the flag takes a comma-separated list.
func CompleteFlag(cmd *cobra.Command, flag string, several bool) {
	_ = cmd.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, _ []string, written string) ([]string, cobra.ShellCompDirective) {
		if !several {
			return Completions(""), cobra.ShellCompDirectiveNoFileComp
		}
		before := written[:strings.LastIndexByte(written, ',')+1]
		return Completions(before), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	})
}

// Completions lists the strategies with their summaries, and the plugins in the
// working directory's lock file. It prepends the given prefix to each entry.
func Completions(before string) []string {
	var out []string
	for _, name := range strategy.Names() {
		d, _ := strategy.Lookup(name)
		if d.Argument != "" {
			name += ":"
		}
		out = append(out, before+name+"\t"+d.Summary)
	}
	lock, err := plugin.ReadLock(plugin.DefaultLock)
	if err != nil {
		return out
	}
	for _, p := range lock.Plugins {
		out = append(out, before+"plugin:"+p.Name+"\tthe plugin "+p.Assignor+", "+p.Rebalance)
	}
	return out
}
