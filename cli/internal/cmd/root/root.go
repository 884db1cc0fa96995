// Package root builds the command tree. Each command is implemented in its own
// package.
package root

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmd/assign"
	"github.com/assignkit/assignkit/cli/internal/cmd/bench"
	"github.com/assignkit/assignkit/cli/internal/cmd/consume"
	"github.com/assignkit/assignkit/cli/internal/cmd/coordinator"
	"github.com/assignkit/assignkit/cli/internal/cmd/demo"
	"github.com/assignkit/assignkit/cli/internal/cmd/explain"
	"github.com/assignkit/assignkit/cli/internal/cmd/group"
	"github.com/assignkit/assignkit/cli/internal/cmd/history"
	"github.com/assignkit/assignkit/cli/internal/cmd/migrate"
	"github.com/assignkit/assignkit/cli/internal/cmd/plugin"
	"github.com/assignkit/assignkit/cli/internal/cmd/replay"
	"github.com/assignkit/assignkit/cli/internal/cmd/run"
	"github.com/assignkit/assignkit/cli/internal/cmd/serve"
	"github.com/assignkit/assignkit/cli/internal/cmd/simulate"
	"github.com/assignkit/assignkit/cli/internal/cmd/strategies"
	"github.com/assignkit/assignkit/cli/internal/cmd/version"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/watchdog"
	"github.com/assignkit/assignkit/internal/suggest"
)

// Run runs the command that args selects. It returns a [*cmdutil.UsageError] if
// the command line is invalid.
func Run(ctx context.Context, args []string, io *iostreams.Streams) error {
	started := false
	io.Args = args
	plugin.Register(io)
	cmd := NewCommand(io)
	cmd.PersistentPreRun = func(*cobra.Command, []string) { started = true }
	cmd.SetArgs(args)
	found, err := checkPaths(cmd, args)
	if err == nil {
		found, err = cmd.ExecuteContextC(ctx)
	}
	if found.Flags().Lookup("strategy") != nil {
		err = plugin.Advise(io, err)
	}
	var usage *cmdutil.UsageError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &usage):
		err = usage.Err
	case started:
		return err
	}
	// An error before the command starts can only concern flags, arguments or
	// command names, so it is a usage error.
	return cmdutil.Usage("%w\nSee '%s --help'.", trimmed(err), found.CommandPath())
}

// trimmed removes the trailing newlines that Cobra leaves in an error when it
// suggests commands.
func trimmed(err error) error {
	text := strings.TrimRight(err.Error(), "\n")
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}

// NewCommand returns the command tree that [Run] executes. The pages in
// docs/reference/commands are generated from this tree.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   io.Name,
		Short: "Preview, inspect and explain Kafka partition assignments",
		Long: `assignctl previews how an assignor distributes partitions in a Kafka consumer
group, and which partitions move when members join or leave. It works with or
without a cluster.`,
		Example: `  assignctl simulate --topics orders=12 --members 3 --join 1 \
    --strategy range-even,sticky
  assignctl group check --brokers embedded
  assignctl strategies
  assignctl help exit-codes`,
		Version:                    version.Text(),
		Args:                       cmdutil.UnknownCommand,
		RunE:                       func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		SilenceErrors:              true,
		SilenceUsage:               true,
		SuggestionsMinimumDistance: 2,
	}

	cmd.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	cmd.SetUsageTemplate(strings.NewReplacer(
		".LocalFlags.FlagUsages ", "flagUsages . 80 ",
		".InheritedFlags.FlagUsages ", ".InheritedFlags.FlagUsagesWrapped 80 ",
	).Replace(cmd.UsageTemplate()))
	cmd.SetIn(io.In)
	cmd.SetOut(io.Out)
	cmd.SetErr(io.Err)

	cmd.AddCommand(
		watchdog.Attach(simulate.NewCommand(io, nil), io),
		watchdog.Attach(replay.NewCommand(io), io),
		watchdog.Attach(bench.NewCommand(io), io),
		watchdog.Attach(explain.NewCommand(io), io),
		watchdog.Attach(assign.NewCommand(io), io),
		serve.NewCommand(io),
		group.NewCommand(io),
		migrate.NewCommand(io),
		coordinator.NewCommand(io),
		history.NewCommand(io),
		consume.NewCommand(io),
		run.NewCommand(io),
		demo.NewCommand(io, nil),
		strategies.NewCommand(io),
		plugin.NewCommand(io),
		version.NewCommand(io),
		exitCodes(),
	)
	cmd.SetHelpCommand(helpCommand(io.Name))
	cmd.SetHelpFunc(func(cmd *cobra.Command, _ []string) { cmd.Print(helpText(cmd, essentials)) })
	cmd.SetFlagErrorFunc(unknownFlag)

	// Cobra writes the name into the help of completion, so that comes later.
	rename(cmd, io.Name)
	addCompletion(cmd)

	// These walk the commands, so all must have been added.
	groupCommands(cmd)
	shortenSwitches(cmd)
	return cmd
}

// addCompletion creates Cobra's completion command early, to give it examples
// and to make an unknown shell an error.
func addCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	example := func(shell string) string {
		extension := strings.Replace(shell, "powershell", "ps1", 1)
		return "  " + root.Name() + " completion " + shell + " > completion." + extension
	}
	for _, c := range root.Commands() {
		if c.Name() != "completion" {
			continue
		}
		c.Args = cobra.NoArgs
		c.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		c.Example = example("bash") + "\n  " + root.Name() + " help completion bash"
		for _, shell := range c.Commands() {
			shell.Example = example(shell.Name())
		}
	}
}

// rename replaces "assignctl" in the help with the program's name. Paths in the
// manual stay as they are.
func rename(cmd *cobra.Command, name string) {
	names := strings.NewReplacer("docs/assignctl/", "docs/assignctl/", "assignctl", name)
	cmd.Long = names.Replace(cmd.Long)
	cmd.Example = names.Replace(cmd.Example)
	for _, c := range cmd.Commands() {
		rename(c, name)
	}
}

// synonyms maps the flags that people know from Kafka and other tools to ours.
var synonyms = map[string]string{
	"assignor":         "strategy",
	"bootstrap-server": "brokers",
	"consumers":        "members",
	"json":             "output json",
	"partitions":       "topics TOPIC=PARTITIONS",
}

// unknownFlag adds a suggestion to an unknown-flag error.
func unknownFlag(cmd *cobra.Command, err error) error {
	var missing *pflag.NotExistError
	if !errors.As(err, &missing) || missing.GetSpecifiedName() == "" {
		return err
	}
	written := missing.GetSpecifiedName()
	if (written == "f" || written == "file") && strings.Contains(cmd.Use, "SCENARIO") {
		return fmt.Errorf("%w; give the file as an argument, without a flag", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	meant := suggest.Nearest(written, names)
	ours, _, _ := strings.Cut(synonyms[written], " ")
	// A flag that differs only in the plural is a better guess than a synonym.
	if cmd.Flags().Lookup(ours) != nil && meant+"s" != written {
		meant = synonyms[written]
	}
	if meant == "" {
		return err
	}
	return fmt.Errorf("%w; did you mean --%s?", err, meant)
}
