package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/words"
	host "github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// testOptions holds the flags and arguments.
type testOptions struct {
	io    *iostreams.Streams
	place place
	what  string // an executable's path, or the name of a locked plugin
	env   []string
	rules strategytest.Options
	like  string // a scenario file
	full  bool

	startTimeout time.Duration
	log          *firstRecords // of all processes of the plugin
}

func newTest(io *iostreams.Streams) *cobra.Command {
	opts := &testOptions{io: io}
	cmd := &cobra.Command{
		Use:   "test PATH|NAME",
		Short: "Test a plugin against the rules that every assignor must follow",
		Long: `Run a plugin on a few hundred groups, and check the rules that every assignor
must follow. For example, an assignment must be complete and must not depend on
the order of the input. The plugin can be written in any language.

The built-in groups do not have your topics and labels, so they may not trigger
the plugin's constraints. To test those, pass a scenario file with your topics
and labels to --like.

The exit code is 3 if the plugin breaks a rule. For each fault, the command
prints the smallest group that shows the fault, in a form that
"assignctl assign" can read. If something is suspicious but breaks no rule, such
as an idle member or a slow call, the command only prints a note.

An argument that contains "/" or begins with "assignor-" is a PATH. The
executable at that path runs even if it is not locked. Any other argument is a
NAME from the lock file.`,
		Example: `  assignctl plugin test plugins/assignor-pinned
  assignctl plugin test pinned --lock plugins/assignors.lock`,
		Args: cobra.ExactArgs(1),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return opts.place.lockedNames(), cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.what = args[0]
			if !opts.byPath() && len(opts.env) > 0 {
				return cmdutil.Usage("--env applies only to a plugin given by PATH; the lock file sets the "+
					"environment of %s",
					opts.what)
			}
			return runTest(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	opts.place.addFlags(flags)
	flags.StringArrayVar(&opts.env, "env", nil,
		"pass the environment variable `NAME` to a plugin given by PATH; may be repeated")
	addTimeouts(flags, &opts.startTimeout, &opts.rules.Patience)
	flags.BoolVar(&opts.rules.Ineligible, "ineligible", false,
		"allow a partition to stay unassigned if no member is eligible for it")
	flags.BoolVar(&opts.rules.Limit, "limit", false, "allow unassigned partitions when members have reached a limit")
	flags.StringVar(&opts.like, "like", "",
		"also test on the starting group of the scenario `FILE`, and on variations of it")
	flags.BoolVar(&opts.full, "full", false, "show large groups in full, and the plugin's whole log")
	return cmd
}

// byPath reports whether the argument is an executable's path rather than a
// plugin name from the lock file.
func (o *testOptions) byPath() bool {
	return strings.Contains(filepath.ToSlash(o.what), "/") || strings.HasPrefix(o.what, pluginfile.FilePrefix)
}

// runTest checks a plugin against the rules of strategytest, and prints each
// result as soon as it is known.
func runTest(ctx context.Context, o *testOptions) error {
	linger(o.io)
	if err := checkTimeouts(o.startTimeout, o.rules.Patience); err != nil {
		return err
	}
	like, err := o.readLike(ctx)
	if err != nil {
		return err
	}

	o.log = newFirstRecords(logger().Handler())
	defer o.reportOmittedLog()

	// Start one instance now, so that a wrong name or path fails before any
	// rule.
	first, err := o.start(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, host.ErrNotLocked) {
		return fmt.Errorf("%w%s", err, lockAdvice(o.io, o.what))
	}
	if err != nil {
		return err
	}
	if o.byPath() {
		fmt.Fprintf(o.io.Err, "%s: running %s without checking the lock file\n", o.io.Name, output.Clean(o.what))
	}

	// The rules get that instance first, and then new ones. The factory cannot
	// return an error, so it keeps the first one for later.
	var startErr error
	newAssignor := func() strategy.Assignor {
		if first != nil {
			assignor := first
			first = nil
			return assignor
		}
		assignor, err := o.start(ctx)
		if err == nil {
			return assignor
		}
		startErr = cmp.Or(startErr, err)
		return nil
	}

	var notes strings.Builder
	rules, broken := 0, 0
	checks := o.rules
	checks.Like = like
	checks.Notes = &notes
	checks.Patience += o.startTimeout + time.Second // let the plugin's start and call timeouts expire first
	err = checks.Each(newAssignor, func(name, demand string, faults []*strategytest.Fault) {
		if ctx.Err() != nil {
			return
		}
		rules++
		if len(faults) > 0 {
			broken++
		}
		// o.io.Out stores any write error, which is reported later.
		_ = o.io.Out.Send(o.appendRule(nil, name, demand, faults))
	})

	if ctx.Err() == nil {
		_ = o.io.Out.Send(o.appendNotes(nil, notes.String()))
	}

	// An interrupt or a failed start also breaks rules, so those come first.
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case startErr != nil:
		return startErr
	case err != nil:
		return err
	case broken > 0:
		return cmdutil.Assertion("%s breaks %d of %s", o.what, broken, words.Count(rules, "rule"))
	}
	return nil
}

// readLike returns the starting group of --like, or nil without that flag.
func (o *testOptions) readLike(ctx context.Context) (*strategy.Group, error) {
	if o.like == "" {
		return nil, nil
	}
	src, err := input.Open(o.like, o.io.In)
	if err != nil {
		return nil, err
	}
	defer func() { _ = src.Close() }() // the file was only read
	s, err := simulation.Read(src.Name, input.Until(ctx, src))
	if err != nil {
		return nil, err
	}
	if len(s.Group.Members) == 0 || len(s.Group.Topics) == 0 {
		return nil, fmt.Errorf("%s: the starting group needs members and topics; --like ignores events", src.Name)
	}
	return &s.Group, nil
}

// start starts a new plugin process.
func (o *testOptions) start(ctx context.Context) (strategy.Assignor, error) {
	cfg := o.place.config()
	cfg.StartTimeout = o.startTimeout
	cfg.CallTimeout = o.rules.Patience
	cfg.NoticeTimeout = o.rules.Patience
	if !o.full {
		cfg.Logger = slog.New(o.log)
	}

	if o.byPath() {
		if _, err := os.Stat(o.what); err != nil {
			return nil, err
		}
		a, err := host.Unlocked(ctx, cfg, o.what, o.env...)
		if err != nil {
			return nil, hint(err, o.what, o.env)
		}
		return tested{Assignor: a, ctx: ctx}, nil
	}
	catalog, err := host.Open(cfg)
	if err != nil {
		return nil, err
	}
	a, err := catalog.Load(o.what)
	if err != nil {
		_ = catalog.Close() // the error is irrelevant, because no plugin was started
		return nil, err
	}
	if err := a.Start(ctx); startTimedOut(err) { // other start failures are reported by the checks that follow
		return nil, errors.Join(hint(err, "", nil), catalog.Close())
	}
	return tested{Assignor: a, ctx: ctx, catalog: catalog}, nil
}

// tested wraps a plugin so that interrupting the command cancels Assign.
type tested struct {
	*host.Assignor
	ctx     context.Context //nolint:containedctx // rules have contexts of their own
	catalog *host.Catalog   // closed with the plugin; nil for a plugin given by path
}

// Assign calls the plugin, and cancels the call if the command is interrupted.
func (t tested) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	// Cancelling a call kills the plugin process. If that happened earlier,
	// restart the process here, so that the restart does not count against
	// --timeout.
	if err := t.Start(ctx); err != nil {
		return strategy.Assignment{}, hint(err, "", nil)
	}
	a, err := t.Assignor.Assign(ctx, g)
	if !errors.Is(err, context.DeadlineExceeded) { // strategytest adds its own hint to deadline errors
		err = hint(err, "", nil)
	}
	return a, err
}

// Close stops the plugin process.
func (t tested) Close() error {
	err := t.Assignor.Close()
	if t.catalog != nil {
		return t.catalog.Close()
	}
	return err
}

// inFlags names the flag wherever strategytest names only its option.
var inFlags = strings.NewReplacer("Options.Like", "--like")

// appendRule formats the result of one strategytest check.
func (o *testOptions) appendRule(dst []byte, name, demand string, faults []*strategytest.Fault) []byte {
	if len(faults) == 0 {
		return fmt.Appendf(dst, "ok    %s\n", name)
	}

	terminal := o.io.Terminal()
	dst = terminal.Line(dst, output.Bold, fmt.Sprintf("FAIL  %s: %s", name, demand))

	for _, f := range faults {
		lines := strings.Split(inFlags.Replace(f.Detail), "\n")
		if o.full && f.Group != nil {
			// The last line is the group, or only its size.
			lines[len(lines)-1] = string(groupjson.AppendGroup(nil, f.Group))
		}
		for _, line := range lines {
			dst = fmt.Appendf(dst, "      %s\n", output.Clean(line))
		}
	}
	return dst
}

// appendNotes formats the lines that [strategytest.Options.Notes] has got.
func (o *testOptions) appendNotes(dst []byte, notes string) []byte {
	terminal := o.io.Terminal()
	for line := range strings.Lines(inFlags.Replace(notes)) {
		dst = terminal.Line(dst, output.Plain, output.Clean(strings.TrimSpace(line)))
	}
	return dst
}

// reportOmittedLog counts the log records that were left out.
func (o *testOptions) reportOmittedLog() {
	if omitted := o.log.omitted(); omitted > 0 {
		fmt.Fprintf(o.io.Err, "%s: left out %s of the plugin's log; --full shows all\n",
			o.io.Name, words.Count(omitted, "more line"))
	}
}
