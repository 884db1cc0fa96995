package group

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// minWatch is the shortest refresh interval. It limits the load on brokers.
const minWatch = 100 * time.Millisecond

// clearScreen moves the cursor to the top left and clears the screen.
const clearScreen = "\x1b[H\x1b[2J"

// watchGroup refreshes the output until ctx ends. Before the first successful
// read, every error except [live.ErrRebalancing] is fatal. Later errors are
// only printed, so that watching continues through a broker restart.
func (o *describeOptions) watchGroup(ctx context.Context, client *connect.Client) error {
	tick := time.NewTicker(o.watch)
	defer tick.Stop()
	for seen := false; ; {
		text, err := o.snapshot(ctx, client)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			seen = true
		case !seen && !errors.Is(err, live.ErrRebalancing):
			return err
		}
		if err := o.showSnapshot(text, err); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// snapshot reads and formats the group without waiting for a rebalance.
func (o *describeOptions) snapshot(ctx context.Context, client *connect.Client) ([]byte, error) {
	// JSON and YAML output skips a rebalancing group, because scripts expect a
	// complete assignment in every document.
	g, err := live.Read(ctx, client, o.group, live.Options{Wait: -1, Moving: !o.format.Structured(), Load: true})
	if err != nil {
		return nil, err
	}
	o.commits.markStandalone(ctx, client, g)
	o.findLeader(ctx, client, g)
	return o.render(g)
}

// showSnapshot prints one refresh. Tables get a timestamp, and replace the
// previous ones on a terminal. With JSON and YAML, errors go to standard error.
func (o *describeOptions) showSnapshot(text []byte, problem error) error {
	var b bytes.Buffer
	documents := o.format.Structured()
	if problem != nil {
		problemText := output.CleanText(problem.Error())
		if documents {
			fmt.Fprintf(o.io.Err, "%s: %s\n", o.io.Name, problemText)
			return nil
		}
		text = o.io.TerminalFor(o.format).Line(nil, output.Bad, problemText)
	}
	switch {
	case o.format == output.YAML:
		b.WriteString("---\n")
	case documents:
	case o.io.OutTerminal:
		b.WriteString(clearScreen)
		fallthrough
	default:
		fmt.Fprintf(&b, "%s, every %s\n\n", time.Now().Format(time.RFC3339), o.watch)
	}
	b.Write(text)
	if !documents && !o.io.OutTerminal {
		b.WriteByte('\n')
	}
	return o.io.Out.Send(b.Bytes())
}
