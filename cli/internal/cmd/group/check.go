package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cluster/checkup"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

type checkOptions struct {
	io      *iostreams.Streams
	connect connect.Options
	groups  []string
	expect  []string
	ignore  []string
	table   string
	watch   time.Duration
	format  output.Format
	doubts  doubt.List

	connectFlags []string // the user's connection flags, repeated in suggested commands
}

const checkLong = `Check all consumer groups in a cluster, or only the groups that you name. The
groups with the worst problems are listed first. Each finding names the command
that shows the details.

For unowned partitions in a KIP-848 group, the finding also names the command
that makes the broker assign them. The kinds of finding are:

  stuck       the group stays in a rebalance
  unowned     partitions have no owner, although a member subscribes to them
  stalled     a member's offsets do not advance while records wait
  uncommitted a member makes no first commit while records arrive
  behind      lag keeps growing although offsets advance
  missing     none of the group's topics exists
  assignor    the group uses an assignor that --expect-assignor does not list
  unstable    5 or more rebalances in 10 minutes, not counting scaling or
              the progress of a deploy with revisions
  empty       the group has lag, but no members and no commits
  unbalanced  partition counts could be more even, under range, roundrobin,
              sticky or uniform; load and custom strategies are not judged,
              and sticky may also even out each topic, as per_topic does

A partition is stalled if its committed offset has stood still, and more than
two records have waited, for twice the group's commit interval and at least
30 s. If that interval is unknown, the time is half of a --watch of a minute or
more. Otherwise it is 5 minutes, or 10 if the group has no members. With an
unknown interval, the group is undecided from 30 s until that time has passed.

For behind, lag must rise over about a minute and four commits, by 100 records
and 5% of the records that arrived. Past lag is estimated from record
timestamps; --watch measures it.

The command reads the last 10 minutes of __consumer_offsets, up to a million
records. If it may not read that topic, it needs --watch to find stalls. A
member without any commit stays undecided on a quiet topic, as it may have
started at the end of the log. A client that commits only delivered records
stays behind aborted records at the end of a quiet log, and can look stalled.

A member that stores its offsets outside Kafka looks like one that never
commits. For such a group, pass --ignore uncommitted.

With revisions, unstable ignores six rebalances for each replaced member. The
command counts those members by comparing the revisions at the start and end of
the checked period. So a crash loop is still reported, and a deploy that was
rolled back may be.

Under the name sticky, a group is balanced if its totals are even, or if it is
right for per_topic. Otherwise the suggested moves are those for even totals.

What the command could not know is a doubt, and comes first. Examples are hidden
groups, unreadable history, a cluster without groups, and --ignore with every
kind. Undecided and unreadable groups are doubts that begin with "not checked".
There, * stands for the groups of a broker that could not be queried.

If a group looks stuck or stalled, the command watches it for up to 15 seconds.
With --watch, the command watches all groups for the time that you give. Use at
least a minute, and twice your longest commit interval.

The exit code is 3 if there are findings, or if --ignore leaves no kind. Without
findings, it is 1 if a group is "not checked", or if all groups are hidden. The
other doubts name what the verdict leaves out, and fail only with --strict.

Required ACLs: Describe on the groups and their topics. To see past rebalances
and commits, the command also needs Read on the topic __consumer_offsets.
Without that, it watches growing lag for up to 45 seconds.`

func newCheck(io *iostreams.Streams) *cobra.Command {
	opts := &checkOptions{io: io}
	cmd := &cobra.Command{
		Use:   "check [GROUP...]",
		Short: "Find the groups that need attention",
		Long:  checkLong,
		Example: `  assignctl group check --brokers embedded
  assignctl group check billing audit --brokers embedded -o json`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.groups = append(opts.groups, args...)
			if slices.Contains(opts.groups, "") {
				return cmdutil.Usage("the group name is empty")
			}
			if cmd.Flags().Changed("watch") && opts.watch < 2*minWatch {
				return cmdutil.Usage("--watch %s: the minimum is %s", opts.watch, 2*minWatch)
			}
			if cmd.Flags().Changed("expect-assignor") && (len(opts.expect) == 0 || slices.Contains(opts.expect, "")) {
				return cmdutil.Usage("--expect-assignor: the name is empty")
			}
			for _, kind := range opts.ignore {
				if !slices.Contains(checkup.Kinds, checkup.Kind(kind)) {
					return cmdutil.Usage("--ignore %q: the kinds of findings are %v", kind, checkup.Kinds)
				}
			}

			// Suggested commands must reach the same cluster, so they repeat
			// the connection flags. Parsing again yields the values as they
			// were typed.
			own := []string{"group", "watch", "expect-assignor", "ignore", "member-table", "output", "strict"}
			err := cmd.Flags().ParseAll(io.Args, func(f *pflag.Flag, value string) error {
				if !slices.Contains(own, f.Name) {
					opts.connectFlags = append(opts.connectFlags, "--"+f.Name+"="+value)
				}
				return nil
			})
			if err != nil {
				return err
			}

			return opts.connect.Use(cmd.Context(), io.Err,
				func(c *connect.Client) error { return opts.run(cmd.Context(), c) })
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringArrayVarP(&opts.groups, "group", "g", nil, "the `NAME` of a group; may be repeated")
	flags.DurationVar(&opts.watch, "watch", 0, "watch all groups for `DURATION`")
	flags.StringSliceVar(&opts.expect, "expect-assignor", nil,
		"report groups whose assignor is none of these `NAMES`, separated by commas")
	flags.StringSliceVar(&opts.ignore, "ignore", nil, "do not report these `KINDS` of findings, separated by commas")
	opts.doubts.AddFlag(cmd)
	membertable.AddFlag(cmd, &opts.table)
	output.AddFlag(cmd, &opts.format, output.Table, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	return cmd
}

// checkDocument is the JSON form of a check.
type checkDocument struct {
	Checked    int               `json:"checked"`
	Findings   []checkup.Finding `json:"findings"`
	NotChecked []notChecked      `json:"not_checked"`
	Notes      []string          `json:"notes"`
	Doubts     []string          `json:"doubts,omitempty"`
}

type notChecked struct {
	Group string `json:"group"`
	Error string `json:"error"`
}

// run checks the groups and prints the findings.
func (o *checkOptions) run(ctx context.Context, client *connect.Client) error {
	table, err := membertable.Open(o.table)
	if err != nil {
		return err
	}

	// Collect the members of all groups, to find unused table entries later.
	var members []strategy.Member
	relabel := func(m *strategy.Member) {
		table.Apply(m)
		members = append(members, *m)
	}
	report, err := checkup.Run(ctx, checkup.Of(client), checkup.Options{
		Groups: o.groups, Assignors: o.expect, Ignore: o.ignore, Relabel: relabel, Watch: o.watch,
		Progress: o.progress,
	})
	o.progress("")
	if err != nil {
		return err
	}

	// Without Describe on the cluster, brokers silently omit the groups that
	// the user may not describe.
	listsAll, known := live.ListsAllGroups(ctx, client)
	hidden := len(o.groups) == 0 && known && !listsAll
	if hidden {
		const text = "groups that you may not describe are hidden and were not checked; " +
			"Describe on the cluster names them"
		report.Notes = slices.Insert(report.Notes, 0, text)
		report.Doubts = slices.Insert(report.Doubts, 0, text)
	}
	o.addDoubts(report, listsAll)

	doc := checkDocument{
		Checked: report.Checked, Findings: []checkup.Finding{}, NotChecked: []notChecked{},
		Notes: append([]string{}, report.Notes...), Doubts: o.doubts.All(),
	}
	if warning := table.Unmatched(members); warning != "" {
		doc.Notes = append(doc.Notes, warning)
	}

	affected := map[string]bool{}
	for _, f := range report.Findings {
		affected[f.Group] = true
		f.Command = o.command(&f)
		if f.Reassignable {
			f.Fix = o.commandLine(f.Group, "group", "reassign")
		}
		doc.Findings = append(doc.Findings, f)
	}
	for _, r := range report.Failed {
		doc.NotChecked = append(doc.NotChecked, notChecked{r.Name, r.Err.Error()})
	}

	if err := o.print(&doc); err != nil {
		return err
	}
	doubtErr := o.doubts.Finish(o.io)

	// Findings decide the exit code first.
	switch {
	case len(affected) > 0:
		return cmdutil.Assertion("findings in %d of %s", len(affected),
			words.Count(report.Checked+len(report.Failed), "group"))
	case len(report.Failed) > 0:
		return errors.New("not all groups could be checked")
	case report.Checked == 0 && (hidden || len(o.groups) > 0):
		return errors.New("nothing was checked: the cluster has no consumer groups that you are authorized to describe")
	}
	return doubtErr
}

// addDoubts adds what a check could not know.
func (o *checkOptions) addDoubts(report *checkup.Report, listsAll bool) {
	switch {
	case report.Checked+len(report.Failed)+len(o.groups) > 0:
	case listsAll:
		o.doubts.Add("nothing was checked: the cluster has no consumer groups")
	default:
		o.doubts.Add("nothing was checked: the cluster has no consumer groups that you can see")
	}
	if !slices.ContainsFunc(checkup.Kinds, o.canFind) {
		o.doubts.Checking()
		o.doubts.Add("nothing was checked: --ignore leaves no kind of finding")
	}
	for _, r := range report.Failed {
		o.doubts.Add("not checked: " + r.Name + ": " + output.OneLine(r.Err.Error()))
	}
	for _, text := range report.Doubts {
		o.doubts.Add(output.OneLine(text))
	}
}

// canFind reports whether the flags allow a kind of finding.
func (o *checkOptions) canFind(kind checkup.Kind) bool {
	return !slices.Contains(o.ignore, string(kind)) && (kind != checkup.Assignor || len(o.expect) > 0)
}

// withoutDoubts returns the notes that are not shown as doubts.
func withoutDoubts(notes []string, doubts *doubt.List) []string {
	shown := doubts.All()
	isShown := func(note string) bool { return slices.Contains(shown, output.Clean(output.OneLine(note))) }
	return slices.DeleteFunc(slices.Clone(notes), isShown)
}

// progress overwrites the status line on a terminal.
func (o *checkOptions) progress(status string) {
	if o.io.ErrTerminal {
		fmt.Fprint(o.io.Err, "\r\x1b[K"+status)
	}
}

// command returns the command line that shows the details of a finding.
func (o *checkOptions) command(f *checkup.Finding) string {
	words := []string{"group", "describe"}
	switch f.Kind {
	case checkup.Stuck:
		words = append(words, "--wait=0")
	case checkup.Unstable:
		words = []string{"history", "--since=10m"}
	case checkup.Unbalanced:
		words = []string{"simulate"}
	}
	if o.table != "" && f.Kind != checkup.Unstable {
		words = append(words, "--member-table="+o.table)
	}
	return o.commandLine(f.Group, words...)
}

func (o *checkOptions) commandLine(group string, words ...string) string {
	if strings.HasPrefix(group, "-") {
		group = "--group=" + group
	}
	return (&iostreams.Streams{Name: o.io.Name, Args: slices.Concat(words, []string{group}, o.connectFlags)}).Command()
}

// print writes the result of a check in the requested format.
func (o *checkOptions) print(doc *checkDocument) error {
	if o.format != output.Table {
		return output.PrintValue(o.io.Out, o.format, doc)
	}

	text := o.doubts.AppendHeadline(nil, o.io.TerminalFor(o.format))
	line := func(cells ...output.Cell) {
		for i := range cells {
			cells[i].Text = output.Clean(cells[i].Text)
		}
		text = append(o.io.TerminalFor(o.format).Wrap(text, cells...), '\n')
	}

	for i, finding := range doc.Findings {
		line(output.Cell{Text: "group " + finding.Group, Style: output.Bold}, output.Cell{Text: ": "},
			output.Cell{Text: string(finding.Kind), Style: output.Bad}, output.Cell{Text: ": " + finding.Message})
		if finding.Fix != "" {
			text = fmt.Appendf(text, "  fix:  %s\n", output.Clean(finding.Fix))
		}
		// Consecutive findings show a shared command once. It is not wrapped,
		// so that it can be pasted.
		if next := doc.Findings[i+1:]; len(next) == 0 || next[0].Command != finding.Command {
			text = fmt.Appendf(text, "  more: %s\n\n", output.Clean(finding.Command))
		}
	}

	var notes []string
	for _, note := range withoutDoubts(doc.Notes, &o.doubts) {
		notes = append(notes, "note: "+output.OneLine(note))
	}
	if len(notes) > maxRows {
		notes = append(notes[:truncatedRows],
			fmt.Sprintf("... and %d more; -o json lists them", len(notes)-truncatedRows))
	}
	for _, note := range notes {
		line(output.Cell{Text: note, Style: output.Changed})
	}

	summary := words.Count(doc.Checked, "group") + " checked, " + words.Count(len(doc.Findings), "finding")
	if n := len(doc.NotChecked); n > 0 {
		summary += fmt.Sprintf(", %d not checked", n)
	}
	line(output.Cell{Text: summary})
	_, err := o.io.Out.Write(text)
	return err
}
