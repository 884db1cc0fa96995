package root

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/suggest"
)

// exitCodes returns the help topic that lists the exit codes.
func exitCodes() *cobra.Command {
	return &cobra.Command{
		Use:   "exit-codes",
		Short: "Exit codes and their meanings",
		Long: `Exit codes:

  0    success
  1    an error, such as an unreadable file, a failed assignor or a failed write
  2    invalid command line; nothing was done
  3    an assertion or check failed in simulate --assert, bench, replay, group
       check, group describe --assert-owned, group reassign, coordinator,
       migrate, plugin verify or plugin test; or a doubt failed a check, or
       a run with --strict
  130  interrupted
  141  the reader of the output, such as head, has closed the pipe

After an error, standard output is empty, with these exceptions:

  - Commands that print line by line keep the lines already printed.
  - After a failed assertion or check, the normal output is printed in full.
  - An interrupted bench prints the runs that have finished.
  - If a rebalance does not finish, group describe still prints the members.

A write to a closed pipe, on standard output or standard error, interrupts the
command. It leaves its group, stops its plugins and exits silently. The command
run keeps waiting for its program.`,
	}
}

// helpText lays out a command's help. The first paragraph of Long is the
// purpose, and precedes the usage, examples and flags. The other paragraphs are
// the details, from which ending makes the text after the flags.
func helpText(cmd *cobra.Command, ending func(cmd *cobra.Command, details string) string) string {
	description := strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short))
	if cmd.IsAdditionalHelpTopicCommand() {
		return description + "\n"
	}
	purpose, details, _ := strings.Cut(description, "\n\n")
	text := purpose + "\n\n" + cmd.UsageString()
	if details == "" {
		return text
	}
	return text + "\n" + ending(cmd, details) + "\n"
}

// allDetails ends the output of "help COMMAND", for users without the manual.
func allDetails(_ *cobra.Command, details string) string { return details }

// essentials ends the output of --help. It keeps the paragraphs that begin with
// exit codes or ACLs, and says where the others are.
func essentials(cmd *cobra.Command, details string) string {
	var text strings.Builder
	for paragraph := range strings.SplitSeq(details, "\n\n") {
		if strings.HasPrefix(paragraph, "The exit code ") || strings.HasPrefix(paragraph, "Required ACLs") {
			text.WriteString(paragraph + "\n\n")
		}
	}

	program := cmd.Root().Name()
	path := strings.TrimPrefix(cmd.CommandPath(), program)
	page := "assignctl" + strings.ReplaceAll(path, " ", "_")
	if strings.HasPrefix(path, " completion ") {
		page = "assignctl_completion" // the shells share one page
	}
	fmt.Fprintf(&text, "For the full description, run '%s help%s'.\n", program, path)
	fmt.Fprintf(&text, "Manual: docs/reference/commands/%s.md", page)
	return text.String()
}

// helpCommand replaces Cobra's help command, so that it prints all details and
// an unknown topic is an error.
func helpCommand(program string) *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		Short:   "Show the full help for a command or topic",
		Example: fmt.Sprintf("  %[1]s help simulate\n  %[1]s help group check\n  %[1]s help exit-codes", program),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			var names []string
			if parent, _, err := cmd.Root().Find(args); err == nil {
				for _, c := range topics(parent) {
					names = append(names, c.Name()+"\t"+c.Short)
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			// Find returns the deepest command that matches, and the other
			// words.
			found, rest, err := cmd.Root().Find(args)
			if err != nil || len(rest) > 0 {
				var names []string
				for _, c := range topics(found) {
					names = append(names, c.Name())
				}
				hint := "available topics: " + cmp.Or(strings.Join(names, ", "), found.Name())
				if near := suggest.Nearest(rest[len(rest)-1], names); near != "" {
					hint = fmt.Sprintf("did you mean %q?", near)
				}
				return cmdutil.Usage("no help about %q; %s", strings.Join(args, " "), hint)
			}

			// Cobra adds these flags by itself only to the command that it
			// runs.
			found.InitDefaultHelpFlag()
			found.InitDefaultVersionFlag()
			cmd.Print(helpText(found, allDetails))
			return nil
		},
	}
}

// topics returns the subcommands and help topics of a command.
func topics(at *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(at.Commands()),
		func(c *cobra.Command) bool { return !c.IsAvailableCommand() && !c.IsAdditionalHelpTopicCommand() })
}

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

// tasks lists the groups of the main help and their commands, in order.
var tasks = []struct {
	id, title string
	commands  []string
}{
	{"preview", "Preview and compare assignments:", []string{
		"simulate", "bench", "explain", "replay", "migrate", "strategies",
	}},
	{"inspect", "Inspect a cluster:", []string{"group", "history", "coordinator"}},
	{"consume", "Run consumers:", []string{"consume", "demo", "run"}},
	{"extend", "Build and run assignors:", []string{"plugin", "assign", "serve"}},
	{"other", "Other commands:", []string{"help", "completion", "version"}},
}

// Cobra sorts commands by name. Turning that off would affect every command
// tree in the process, so the usage template reorders them instead.
func init() { cobra.AddTemplateFunc("commandsByTask", commandsByTask) }

// groupCommands puts root's commands into the groups of [tasks].
func groupCommands(root *cobra.Command) {
	for _, task := range tasks {
		root.AddGroup(&cobra.Group{ID: task.id, Title: task.title})
		for _, cmd := range root.Commands() {
			if slices.Contains(task.commands, cmd.Name()) {
				cmd.GroupID = task.id
			}
		}
	}
	root.SetHelpCommandGroupID("other") // Cobra adds this command when it runs
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), "$cmds := .Commands", "$cmds := commandsByTask .", 1))
}

// commandsByTask returns parent's commands in the order of its help.
func commandsByTask(parent *cobra.Command) []*cobra.Command {
	if parent.HasParent() {
		return parent.Commands()
	}
	var order []string
	for _, task := range tasks {
		order = append(order, task.commands...)
	}
	return slices.SortedStableFunc(slices.Values(parent.Commands()), func(a, b *cobra.Command) int {
		return slices.Index(order, a.Name()) - slices.Index(order, b.Name())
	})
}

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
