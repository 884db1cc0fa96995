package root

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A flagGroup is a heading in a command's help, and the flags below it.
type flagGroup struct {
	heading string
	flags   []string
}

// These groups are the same in each command that has them. A command may lack
// some of their flags.
var (
	groupFlags = flagGroup{"Group", []string{
		"topics", "members", "static", "pods", "host-label", "member-table", "label", "racks", "import", "trace",
		"group", "subscriptions", "weights",
	}}
	eventFlags = flagGroup{"Events", []string{
		"join", "leave", "restart", "deploy", "grow", "create", "delete", "set", "what-if",
	}}
	protocolFlags = flagGroup{"Group protocol", []string{"protocol", "timing", "seed", "crash", "failover"}}
	checkFlags    = flagGroup{"Checks", []string{"assert", "strict", "junit", "compare", "fail-if-worse"}}
	outputFlags   = flagGroup{"Output", []string{"output", "full", "explain", "steps", "html", "save", "anonymise"}}

	connectionFlags = flagGroup{"Connection", []string{
		"brokers", "tls", "tls-ca", "tls-cert", "tls-key", "tls-server-name", "tls-insecure", "sasl", "sasl-user",
		"sasl-password-file", "sasl-token-file", "timeout", "kafka-version", "profile", "config", "command-config",
	}}
)

// flagGroups has the groups of the large commands, in the order of their help.
// Each command with --brokers also ends with [connectionFlags].
var flagGroups = map[string][]flagGroup{
	"simulate": {groupFlags, eventFlags, protocolFlags, checkFlags, outputFlags},
	"bench":    {groupFlags, checkFlags, outputFlags},
	"explain":  {groupFlags, eventFlags, outputFlags},
	"replay":   {protocolFlags, checkFlags, outputFlags},
	"consume": {
		{"Group protocol", []string{"group-protocol", "server-assignor", "conversion", "session-timeout", "heartbeat"}},
		{"Member", []string{
			"static", "rack", "label", "capacity", "revision", "measure-load", "hand-over-after", "close-timeout",
		}},
		{"Callbacks", []string{"on-assign", "on-revoke", "on-lost", "on-prepare", "on-discard", "prepare-timeout"}},
		{"Output", []string{"output", "no-records", "explain", "trace"}},
	},
}

func init() { cobra.AddTemplateFunc("flagUsages", FlagUsages) }

// FlagUsages lists a command's flags for its help, wrapped at width columns, or
// not at all if width is 0. The flags that are in no group come first.
func FlagUsages(cmd *cobra.Command, width int) string {
	groups := flagGroups[cmd.Name()]
	if cmd.Flags().Lookup("brokers") != nil {
		groups = append(slices.Clone(groups), connectionFlags)
	}

	grouped := map[string]bool{}
	var sections strings.Builder
	for _, group := range groups {
		flags := flagsOf(cmd, func(name string) bool { return slices.Contains(group.flags, name) })
		sections.WriteString("\n" + group.heading + ":\n" + flags.FlagUsagesWrapped(width))
		for _, name := range group.flags {
			grouped[name] = true
		}
	}

	others := flagsOf(cmd, func(name string) bool { return !grouped[name] })
	return others.FlagUsagesWrapped(width) + sections.String()
}

// flagsOf returns those of a command's own flags that keep accepts, in their
// usual order.
func flagsOf(cmd *cobra.Command, keep func(name string) bool) *pflag.FlagSet {
	kept := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	kept.SortFlags = false
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if keep(flag.Name) {
			kept.AddFlag(flag)
		}
	})
	return kept
}
