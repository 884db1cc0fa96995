package specs

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/strategy"
)

// CompleteFlag registers shell completion of the names that [Parse] accepts.
// Pass several=true if the flag takes a comma-separated list.
func CompleteFlag(cmd *cobra.Command, flag string, several bool) {
	completeWith(cmd, flag, several, previewCompletions)
}

// CompleteMemberFlag is [CompleteFlag] for [ParseForMember].
func CompleteMemberFlag(cmd *cobra.Command, flag string, several bool) {
	completeWith(cmd, flag, several, Completions)
}

func completeWith(cmd *cobra.Command, flag string, several bool, list func(before string) []string) {
	complete := func(_ *cobra.Command, _ []string, written string) ([]string, cobra.ShellCompDirective) {
		if !several {
			return list(""), cobra.ShellCompDirectiveNoFileComp
		}
		before := written[:strings.LastIndexByte(written, ',')+1]
		return list(before), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	_ = cmd.RegisterFlagCompletionFunc(flag, complete)
}

// previewCompletions is [Completions] with the models of other clients.
func previewCompletions(before string) []string {
	out := Completions(before)
	for _, name := range slices.Sorted(maps.Keys(clientModels)) {
		if _, ok := ClientModel(name); ok {
			out = append(out, before+name+"\t"+clientModels[name].summary)
		}
	}
	return out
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
	lock, err := pluginfile.ReadLock(pluginfile.DefaultLock)
	if err != nil {
		return out
	}
	for _, p := range lock.Plugins {
		out = append(out, before+"plugin:"+p.Name+"\tthe plugin "+p.Assignor+", "+p.Rebalance)
	}
	return out
}
