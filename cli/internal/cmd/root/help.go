package root

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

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
