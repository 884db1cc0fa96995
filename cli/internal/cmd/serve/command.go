// Package serve implements the serve command, which computes assignments for
// the Java assignors. Package pipe describes its input and output.
package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/strategy"
)

const long = `Compute assignments for the assignors in assignkit-assignor.jar, which run in a
Java consumer or in a broker. The jar starts this command and exchanges binary
messages with it, so upgrade the two together.

Logs go to standard error. The command exits when its standard input ends. For
JSON lines, use 'assignctl assign'.

Every assignment is validated. If the strategy fails or takes too long for the
leader of a classic group, members keep their partitions and the rest go to the
least loaded members, as in assignkit's consumer. A broker gets an error
instead. Both try a plugin's fallback first. A broker gets the final assignment
at once, even from a cooperative strategy, because it moves partitions safely.

A broker shows only the IDs of topics. To look up their names, give --brokers or
--command-config, with the Describe ACL for the topics. The cluster need not be
running yet. That connection also supplies the racks of replicas and leaders.
The strategy never sees signals such as lag, nor on a broker the group's name.

` + membertable.Help + `

Edits to the member table and the rules need no restart. If an edited file is
invalid, the previous version stays in effect and a warning is logged. The same
holds for a plugin that was replaced and locked again; the lock file is read
every second. A Java consumer that leads its group starts a rebalance when new
rules or a new plugin would move partitions. On a broker, and for the member
table, a change waits for the next rebalance.`

type options struct {
	io       *iostreams.Streams
	strategy string
	table    string
	connect  connect.Options
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	return newCommand(&options{io: io})
}

func newCommand(o *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve --strategy SPEC",
		Short: "Compute assignments for a Java consumer or a broker",
		Long:  long,
		Example: `  assignctl serve --strategy 'rules:policy.yaml?cooperative'
  assignctl serve --strategy rules:policy.yaml --member-table members.yaml \
    --brokers localhost:9092`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&o.strategy, "strategy", "s", "", "the strategy, as a `SPEC` such as rules:policy.yaml")
	membertable.AddFlag(cmd, &o.table)
	connect.AddFlags(cmd, &o.connect)
	specs.CompleteMemberFlag(cmd, "strategy", false)
	return cmd
}

// run sets up the server, and responds to requests until its input ends.
func (o *options) run(ctx context.Context) (err error) {
	if o.strategy == "" {
		return cmdutil.Usage("--strategy is missing; see '%s strategies'", o.io.Name)
	}
	if o.io.InTerminal || o.io.OutTerminal {
		return cmdutil.Usage("serve reads and writes binary messages, so it cannot use a terminal")
	}

	service := &server{log: slog.New(slog.NewTextHandler(o.io.Err, nil)), led: map[string]*ledGroup{}}
	service.table, err = membertable.Open(o.table)
	if err != nil {
		return err
	}
	service.assignor, err = specs.ParseForMember(o.strategy)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, strategy.Close(service.assignor)) }()

	// Collect garbage less often. The heap is small, so by default each large
	// request would trigger several collections.
	if os.Getenv("GOGC") == "" {
		previous := debug.SetGCPercent(400)
		defer debug.SetGCPercent(previous)
	}

	// The order of the defers matters: the goroutines are cancelled and have
	// exited before the assignor closes.
	defer service.background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if o.connect.Given() {
		addrs, conf, err := o.connect.Config(o.io.Err)
		if err != nil {
			return err
		}
		service.names = newTopicNames(addrs, conf, service.log)
		service.background.Go(func() { service.names.run(ctx) })
	}

	greeting, err := service.start(ctx)
	if err != nil {
		return err
	}
	service.background.Go(func() { keepReloading(ctx, service.log, service.reload) })
	return o.exchange(ctx, service, greeting.Encode())
}

// exchange writes the initial [pipe.Greeting] message, and then responds to
// requests until the input ends.
func (o *options) exchange(ctx context.Context, s *server, message []byte) error {
	in := input.Until(ctx, o.io.In)
	for {
		if _, err := o.io.Out.Write(message); err != nil {
			return err
		}
		if err := o.io.Out.Flush(); err != nil {
			return err
		}
		body, err := pipe.Read(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading a request: %w", err)
		}
		message = s.respond(ctx, body).Encode()
	}
}
