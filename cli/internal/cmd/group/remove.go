package group

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
)

type removeOptions struct {
	io        *iostreams.Streams
	connect   connect.Options
	group     string
	members   []string
	instances []string
	list      bool
	dryRun    bool
	yes       bool
	format    output.Format
}

const removeLong = `Remove members from a group, so that their partitions are reassigned at once.
Use this command for static members that will not restart. Unless you remove
them, they keep their partitions until their sessions time out.

Name a member by any ID that 'group describe' shows for it and for no other.
If any named member is not in the group, no member is removed. A member that is
still running will rejoin, and at worst some records are processed twice. Stop
the member first, or scale the deployment down.

--list shows the static members, and --dry-run shows which members would be
removed. Before it removes members, the command asks for confirmation. Without a
terminal, --yes is required.

A group may be rebalancing, for example while it waits for a dead member. In
that case, the command waits three seconds and then continues without showing
partition counts.

Required ACLs: Describe and Read on the group, and Describe on its topics. The
exit code is 1 if a member could not be removed.`

// rebalanceWait is how long to wait for a rebalance to finish.
const rebalanceWait = 3 * time.Second

func newRemoveMember(io *iostreams.Streams) *cobra.Command {
	opts := &removeOptions{io: io}

	cmd := &cobra.Command{
		Use:   "remove-member GROUP",
		Short: "Remove members from a group, or list its static members",
		Long:  removeLong,
		Example: `  assignctl group remove-member --brokers embedded --group shipping --list
  assignctl group remove-member --brokers embedded --group shipping \
    --instance shipping-1 --dry-run
  assignctl group remove-member --brokers embedded --group shipping \
    --instance shipping-1,shipping-2 --yes -o json`,
		Args: cmdutil.GroupArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := opts.check(); err != nil {
				return err
			}
			return runRemove(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&opts.group, "group", "g", "", "the `NAME` of the group")
	flags.StringSliceVar(&opts.instances, "instance", nil,
		"remove the static members with these instance `IDS`, separated by commas")
	flags.StringSliceVar(&opts.members, "member", nil,
		"remove the members with these `IDS`, separated by commas; each is "+membername.Help)
	flags.BoolVar(&opts.list, "list", false, "list the static members without removing any")
	flags.BoolVar(&opts.dryRun, "dry-run", false, "show which members would be removed, without removing them")
	flags.BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	output.AddFlag(cmd, &opts.format, output.Table, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	return cmd
}

func (o *removeOptions) check() error {
	chosen := len(o.members)+len(o.instances) > 0
	switch {
	case o.group == "":
		return cmdutil.Usage("--group is missing; 'group list' shows the groups")
	case o.list && (chosen || o.dryRun || o.yes):
		return cmdutil.Usage("--list cannot be used with --instance, --member, --dry-run or --yes")
	case !o.list && !chosen:
		return cmdutil.Usage("no member to remove; give --instance or --member (--list shows the static members)")
	case o.dryRun && o.yes:
		return cmdutil.Usage("--dry-run cannot be used with --yes")
	case chosen && !o.dryRun && !o.yes && !o.io.InTerminal:
		return cmdutil.Usage("cannot ask for confirmation without a terminal; give --yes, or --dry-run for a preview")
	}
	if slices.Contains(o.members, "") || slices.Contains(o.instances, "") {
		return cmdutil.Usage("--instance, --member: an id is empty")
	}
	return nil
}

func runRemove(ctx context.Context, o *removeOptions) error {
	return o.connect.Use(ctx, o.io.Err, func(client *connect.Client) error {
		g, err := live.Read(ctx, client, o.group, live.Options{Wait: rebalanceWait, Moving: true})
		if err != nil {
			return err
		}
		if o.list {
			static := slices.DeleteFunc(slices.Clone(g.Members), func(m live.Member) bool { return m.InstanceID == "" })
			return o.print(g, outcomes(static, ""))
		}
		chosen, err := o.choose(g)
		if err != nil {
			return err
		}
		if o.dryRun {
			return o.print(g, outcomes(chosen, "would be removed"))
		}
		if err := o.confirm(ctx, g, chosen); err != nil {
			return err
		}
		removed, err := live.Remove(ctx, client, o.group, chosen)
		if err != nil {
			return err
		}
		return o.report(g, removed)
	})
}

// choose returns the named members in group order, without duplicates. The
// error lists every name that matches no member.
func (o *removeOptions) choose(group *live.Group) (list []live.Member, err error) {
	var ids, instances, unknown []string
	var members []membername.Member
	for _, m := range group.Members {
		members = append(members, membername.Member{ID: m.ID, Instance: m.InstanceID, Client: m.ClientID})
		ids = append(ids, m.ID)
		if m.InstanceID != "" {
			instances = append(instances, m.InstanceID)
		}
	}

	// The prefix of a key keeps member IDs and instance IDs apart.
	wanted := map[string]bool{}
	for _, name := range o.members {
		id, err := membername.One(name, members)
		if err != nil {
			return nil, err
		}
		wanted["member "+id] = true
		if id == "" {
			unknown = append(unknown, name)
		}
	}

	err = errors.Join(notFoundError(group, "instance id", o.instances, instances, ids),
		notFoundError(group, "member id", unknown, slices.Concat(ids, instances), nil))
	if err != nil {
		return nil, err
	}

	for _, id := range o.instances {
		wanted["instance "+id] = true
	}
	for _, m := range group.Members {
		if wanted["member "+m.ID] || m.InstanceID != "" && wanted["instance "+m.InstanceID] {
			list = append(list, m)
		}
	}
	return list, nil
}

// notFoundError returns an error for each wanted ID that is not in the group.
// It adds a hint if the user gave a member ID in place of an instance ID.
func notFoundError(g *live.Group, what string, wanted, there, memberIDs []string) error {
	var errs []error
	for i, id := range wanted {
		if slices.Contains(there, id) || slices.Contains(wanted[:i], id) {
			continue
		}
		text := fmt.Sprintf("group %s has no member with the %s %q", output.Clean(g.Name), what, id)
		if slices.Contains(memberIDs, id) {
			text += "; it is a member id: give it with --member"
		} else if near := suggest.Nearest(id, there); near != "" {
			text += fmt.Sprintf("; did you mean %q?", near)
		}
		errs = append(errs, errors.New(text))
	}
	return errors.Join(errs...)
}

// errDeclined means that the user did not confirm the removal.
var errDeclined = errors.New("no member was removed")

// confirm shows the chosen members and asks whether to remove them.
func (o *removeOptions) confirm(ctx context.Context, g *live.Group, chosen []live.Member) error {
	if o.yes {
		return nil
	}
	text := removeGrid(g, outcomes(chosen, "")).Append(nil, o.io.Terminal())
	partitions, known := 0, true
	for i := range chosen {
		n, ok := count(g, &chosen[i])
		partitions += n
		known = known && ok
	}
	have := ""
	if known {
		have = " with " + words.Count(partitions, "partition")
	}
	fmt.Fprintf(o.io.Err, "%s\nRemove %s%s from group %s? [y/N] ", text, words.Count(len(chosen), "member"), have, output.Clean(g.Name))
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(o.io.In).ReadString('\n') // EOF counts as "no"
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case a := <-answer:
		if a != "y" && a != "yes" {
			return errDeclined
		}
		return nil
	}
}

// An outcome is the result of the command for one member.
type outcome struct {
	member live.Member
	what   string // the result to display; "" if the member was only listed
	err    error
}

func outcomes(list []live.Member, what string) []outcome {
	out := make([]outcome, len(list))
	for i := range list {
		out[i] = outcome{member: list[i], what: what}
	}
	return out
}

// report prints each member's outcome, and fails if a removal failed.
func (o *removeOptions) report(g *live.Group, removed []live.Removal) error {
	list, failed := make([]outcome, len(removed)), 0
	for i, r := range removed {
		list[i] = outcome{r.Member, "removed", r.Err}
		if r.Err != nil {
			list[i].what = "not removed"
			failed++
		}
	}
	if err := o.print(g, list); err != nil {
		return err
	}
	if failed > 0 {
		return fmt.Errorf("%s of %d could not be removed from group %s", words.Count(failed, "member"), len(list), output.Clean(g.Name))
	}
	return nil
}

func (o *removeOptions) print(g *live.Group, list []outcome) error {
	if o.format.Structured() {
		return output.PrintValue(o.io.Out, o.format, removeDocument(g, list, o.dryRun || o.list))
	}
	if len(list) == 0 {
		_, err := fmt.Fprintf(o.io.Out, "group %s has no static members\n", output.Clean(g.Name))
		return err
	}
	_, err := o.io.Out.Write(removeGrid(g, list).Append(nil, o.io.TerminalFor(o.format)))
	return err
}

// count returns a member's partition count, if it is known.
func count(g *live.Group, m *live.Member) (n int, known bool) {
	if hidesOwners(g) {
		return 0, false
	}
	return m.Count(), true
}

func removeGrid(g *live.Group, list []outcome) *output.Grid {
	results := slices.ContainsFunc(list, func(o outcome) bool { return o.what != "" })
	grid := &output.Grid{Columns: []output.Column{{Title: "GROUP-INSTANCE-ID"}, {Title: "CONSUMER-ID"}, {Title: "HOST"}, {Title: "#PARTITIONS", Right: true}}}
	if results {
		grid.Columns = append(grid.Columns, output.Column{Title: "RESULT", Fold: true})
	}
	for i := range list {
		m := &list[i].member
		partitions := output.Unknown()
		if n, known := count(g, m); known {
			partitions = output.Cell{Text: strconv.Itoa(n)}
		}
		row := []output.Cell{output.Optional(m.InstanceID), output.Optional(m.ID), output.Optional(m.Host), partitions}
		if results {
			cell := output.Cell{Text: list[i].what}
			if list[i].err != nil {
				cell = output.Cell{Text: output.Clean(list[i].what + ": " + list[i].err.Error()), Style: output.Bad}
			}
			row = append(row, cell)
		}
		grid.Row(row...)
	}
	return grid
}

// removal is the JSON output of remove-member; see docs/reference/formats.md.
type removal struct {
	Group   string       `json:"group"`
	DryRun  bool         `json:"dry_run"` // no member was removed
	Members []removedDoc `json:"members"`
}

type removedDoc struct {
	ID         string `json:"id"`
	Instance   string `json:"instance,omitempty"`
	ClientID   string `json:"client_id"`
	Host       string `json:"host"`
	Partitions *int   `json:"partitions"` // null during a rebalance
	Removed    bool   `json:"removed"`
	Error      string `json:"error,omitempty"`
}

func removeDocument(g *live.Group, list []outcome, dry bool) removal {
	doc := removal{Group: g.Name, DryRun: dry, Members: make([]removedDoc, len(list))}
	for i := range list {
		m := &list[i].member
		doc.Members[i] = removedDoc{ID: m.ID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.Host, Removed: !dry && list[i].err == nil}
		if n, known := count(g, m); known {
			doc.Members[i].Partitions = &n
		}
		if list[i].err != nil {
			doc.Members[i].Error = list[i].err.Error()
		}
	}
	return doc
}
