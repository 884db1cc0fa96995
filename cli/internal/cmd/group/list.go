package group

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

type listOptions struct {
	io      *iostreams.Streams
	connect connect.Options
	format  output.Format
	lag     bool
}

func newList(io *iostreams.Streams) *cobra.Command {
	opts := &listOptions{io: io}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the groups of a cluster",
		Long: `List the groups on all brokers, with each group's coordinator, assignment
strategy, state and number of members.

TYPE is "classic" if a member computes the assignment, or "consumer" if the
broker computes it (KIP-848). PROTOCOL is the kind of client, such as
"consumer". For Kafka Connect workers, PROTOCOL is "connect".

Kafka cannot list the groups of an offline partition of __consumer_offsets. This
command and group check then show the other groups, and fail. They need Describe
on that topic to notice it. For a moment after a coordinator fails, Kafka can
also omit its groups without an error. Both commands then miss them.

Required ACLs: Describe on the groups. Brokers omit groups that you are not
authorized to describe.`,
		Example: `  assignctl group list --brokers embedded
  assignctl group list --brokers embedded -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runList(cmd.Context(), opts) },
	}
	cmd.Flags().SortFlags = false
	cmd.Flags().BoolVar(&opts.lag, "lag", false, "show each consumer group's total lag; needs Describe on its topics")
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	return cmd
}

func runList(ctx context.Context, o *listOptions) error {
	return o.connect.Use(ctx, o.io.Err, func(client *connect.Client) error {
		groups, listErr := live.List(ctx, client)
		if listErr != nil && len(groups) == 0 {
			return listErr
		}
		err := o.print(ctx, client, groups)
		return cmp.Or(err, listErr)
	})
}

// print writes the list, after reading the lags if --lag is set.
func (o *listOptions) print(ctx context.Context, client *connect.Client, groups []live.Summary) (err error) {
	var lags map[string]*int64
	if o.lag {
		lags, err = readLags(ctx, client)
		if err != nil {
			return err
		}
	}
	if o.format.Structured() {
		return output.PrintValue(o.io.Out, o.format, listDocument(groups, lags))
	}
	_, err = o.io.Out.Write(appendList(nil, groups, lags, o.io.TerminalFor(o.format)))
	return err
}

// readLags returns the lag of each group that has a partition with known lag.
func readLags(ctx context.Context, client *connect.Client) (map[string]*int64, error) {
	results, err := (&live.Survey{Client: client}).Read(ctx, nil, func(int, int) {})
	lags := map[string]*int64{}
	for _, r := range results {
		if r.Err == nil && unknownLags(r.Group) < r.Group.Partitions() {
			_, lag := r.Group.Lags()
			lags[r.Name] = &lag
		}
	}
	return lags, err
}

func appendList(dst []byte, groups []live.Summary, lags map[string]*int64, p output.Terminal) []byte {
	if len(groups) == 0 {
		return append(dst, "no groups found; groups that you are not authorized to describe are hidden\n"...)
	}
	g := output.Grid{Columns: []output.Column{{Title: "GROUP"}, {Title: "COORDINATOR"}, {Title: "TYPE"},
		{Title: "PROTOCOL"}, {Title: "ASSIGNMENT-STRATEGY"}, {Title: "STATE"}, {Title: "#MEMBERS", Right: true}}}
	if lags != nil {
		g.Columns = append(g.Columns, output.Column{Title: "LAG", Right: true})
	}
	for i := range groups {
		s := &groups[i]
		members := output.Cell{Text: strconv.Itoa(s.Members)}
		if s.Members < 0 {
			members = output.Unknown()
		}
		row := []output.Cell{{Text: output.Clean(s.Name)}, {Text: address(s.Coordinator.Addr, s.Coordinator.ID)},
			output.Optional(s.Type), output.Optional(s.ProtocolType), output.Optional(s.Protocol),
			output.Optional(s.State), members}
		if lag := lags[s.Name]; lag != nil {
			row = append(row, offset(*lag))
		} else if lags != nil {
			row = append(row, output.Unknown())
		}
		g.Row(row...)
	}
	return appendReportGroups(g.Append(dst, p), groups, p)
}

type groupList struct {
	Groups []listEntry `json:"groups"`
}

// listEntry is a group in the JSON form of the list.
type listEntry struct {
	Group        string `json:"group"`
	Type         string `json:"type"`
	ProtocolType string `json:"protocol_type"`
	Strategy     string `json:"strategy"`
	State        string `json:"state"`
	Members      *int   `json:"members"` // null if not known
	Coordinator  broker `json:"coordinator"`
	Lag          *int64 `json:"lag,omitempty"`
}

type broker struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
}

func listDocument(groups []live.Summary, lags map[string]*int64) groupList {
	out := groupList{Groups: make([]listEntry, len(groups))}
	for i := range groups {
		s := &groups[i]
		l := listEntry{
			Group: s.Name, Type: s.Type, ProtocolType: s.ProtocolType, Strategy: s.Protocol, State: s.State,
			Coordinator: broker{s.Coordinator.ID, s.Coordinator.Addr},
		}
		if s.Members >= 0 {
			l.Members = &s.Members
		}
		l.Lag = lags[s.Name]
		out.Groups[i] = l
	}
	return out
}
