// Package protocols has the shared code for reporting rebalance costs by
// protocol: the flags, the simulation of a result's steps, tables and JSON.
package protocols

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/suggest"
)

// Options holds the protocol flags.
type Options struct {
	Protocols []protosim.Protocol // the protocols to simulate; if empty, no costs are computed
	Config    protosim.Config     // the timings; Config.Protocol is ignored
	Takeover  time.Duration       // delay before a new coordinator starts
	Crash     bool                // departing members send no LeaveGroup
	set       []string            // flags that were given
	keys      []string            // --timing keys that were given
}

// Help explains --protocol and --timing, for a command's long text.
const Help = `--protocol simulates each step's rebalance in virtual time and reports its cost.
The protocols eager, cooperative and handover run the real state machines of
assignkit's consumer. The protocols zookeeper (Kafka 0.8) and consumer (KIP-848)
are models with built-in assignors. If you select a range strategy, the consumer
model uses Kafka's range assignor. If you select uniform, it uses uniform. For
any other strategy, it uses sticky in place of Kafka's uniform assignor.

--timing sets these durations: heartbeat, session, rebalance, round-trip,
revoke, assign, prepare, plan, start, poll, watch, stale, backoff and takeover.
It also sets retries (a number) and phases (aligned or own). prepare is a
warm-up that handover runs before a move, and the other protocols after it.
All assigned partitions warm up in parallel, even those that the member has just
revoked, and PrepareTimeout never expires. A leaving member waits at most 10 s
for the warm-up, as with the default CloseTimeout.
See docs/assignctl/estimate-pauses.md.
`

// AddFlags adds --protocol, --timing, --seed and --crash.
func (o *Options) AddFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Func("protocol", "report each step's cost under these protocols: `NAME`,... (zookeeper, eager, "+
		"cooperative, handover, consumer)", o.add)
	flags.Func("timing", "set simulated durations: `KEY=VALUE`,... such as heartbeat=3s,round-trip=2ms",
		func(text string) error { return o.time(cmd, text) })
	flags.Func("seed",
		"with --protocol: use the seed `N` for random timings, such as when members send heartbeats", o.seed)
	flags.BoolVar(&o.Crash, "crash", false,
		"members crash instead of stopping: they do not drain, and under --protocol their sessions time out")
	_ = cmd.RegisterFlagCompletionFunc("protocol", cobra.FixedCompletions(names(), cobra.ShellCompDirectiveNoFileComp))
}

// Check rejects flags and timings that would have no effect. failover is true
// if a coordinator failover is simulated, and stops if events stop members.
func (o *Options) Check(failover, stops bool) error {
	set := o.set
	if o.Crash && !stops {
		set = append(set, "--crash")
	}
	if len(o.Protocols) == 0 && !failover && len(set) > 0 {
		return cmdutil.Usage("%s has no effect without --protocol", set[0])
	}
	for _, key := range o.keys {
		switch {
		case key == "takeover" && !failover:
			return cmdutil.Usage("--timing takeover has no effect without simulate --failover")
		case failover && usesTiming(protosim.Cooperative, key):
		case !slices.ContainsFunc(o.Protocols, func(p protosim.Protocol) bool { return usesTiming(p, key) }):
			others := slices.DeleteFunc(names(),
				func(name string) bool { return !usesTiming(protosim.Protocol(name), key) })
			return cmdutil.Usage("--timing %s has no effect here; it applies to --protocol %s", key,
				strings.Join(others, ","))
		}
	}
	return nil
}

// usesTiming reports whether a timing affects a protocol.
func usesTiming(p protosim.Protocol, key string) bool {
	switch key {
	case "watch", "stale", "backoff", "retries":
		return p == protosim.ZooKeeper
	case "heartbeat", "poll", "phases":
		return p != protosim.ZooKeeper
	case "rebalance", "plan":
		return p.Classic()
	}
	return true
}

func names() (list []string) {
	for _, p := range protosim.Protocols() {
		list = append(list, string(p))
	}
	return list
}

func (o *Options) add(text string) error {
	list, err := source.List(text)
	if err != nil {
		return err
	}
	for _, name := range list {
		p := protosim.Protocol(name)
		if !slices.Contains(protosim.Protocols(), p) {
			return unknown("protocol", name, names())
		}
		if !slices.Contains(o.Protocols, p) {
			o.Protocols = append(o.Protocols, p)
		}
	}
	return nil
}

func unknown(what, name string, known []string) error {
	hint := "valid values: " + strings.Join(known, ", ")
	if near := suggest.Nearest(name, known); near != "" {
		hint = fmt.Sprintf("did you mean %q?", near)
	}
	return fmt.Errorf("unknown %s %q; %s", what, output.Clean(name), hint)
}

func (o *Options) seed(text string) error {
	o.set = append(o.set, "--seed")
	var err error
	o.Config.Seed, err = strconv.ParseUint(text, 10, 64)
	if err != nil {
		return fmt.Errorf("%q is not a non-negative integer", text)
	}
	return nil
}

// maxTiming is the largest --timing value. It equals the maximum session
// timeout that brokers accept by default.
const maxTiming = 30 * time.Minute

// time parses the value of one --timing flag.
func (o *Options) time(cmd *cobra.Command, text string) error {
	o.set = append(o.set, "--timing")
	config := &o.Config
	timings := map[string]*time.Duration{
		"heartbeat": &config.Heartbeat, "session": &config.Session, "rebalance": &config.Rebalance,
		"round-trip": &config.RoundTrip, "revoke": &config.Revoke, "assign": &config.Assign,
		"plan": &config.Plan, "start": &config.Start, "poll": &config.Poll, "watch": &config.Watch,
		"stale": &config.Stale, "backoff": &config.Backoff, "takeover": &o.Takeover, "prepare": &config.Prepare,
	}

	list, err := source.List(text)
	if err != nil {
		return err
	}

	// A later flag may override an earlier one, so only a key that repeats
	// within this flag gets a warning.
	earlier := len(o.keys)
	for _, item := range list {
		key, value, ok := strings.Cut(item, "=")
		if !ok {
			return fmt.Errorf("%q is not KEY=VALUE, such as heartbeat=3s", item)
		}
		if slices.Contains(o.keys[earlier:], key) {
			cmd.PrintErrf("%s: warning: --timing: %s is given twice; the last value counts\n", cmd.Root().Name(), key)
		}
		o.keys = append(o.keys, key)

		// These two keys are not durations.
		if key == "phases" {
			config.Aligned = value == "aligned"
			if value != "aligned" && value != "own" {
				return fmt.Errorf("phases=%s: must be aligned or own", value)
			}
			continue
		}
		if key == "retries" {
			config.Retries, err = strconv.Atoi(value)
			if err != nil || config.Retries < 1 || config.Retries > 1000 {
				return fmt.Errorf("retries=%s: must be a number between 1 and 1000", value)
			}
			continue
		}

		target := timings[key]
		if target == nil {
			known := slices.AppendSeq([]string{"phases", "retries"}, maps.Keys(timings))
			slices.Sort(known)
			return unknown("timing", key, known)
		}

		// Zero is rejected, because the simulation would take it for the
		// default.
		duration, err := time.ParseDuration(value)
		if err != nil || duration <= 0 || duration > maxTiming {
			return fmt.Errorf("%s=%s: must be a positive duration of at most 30m, such as 3s or 200ms", key, value)
		}
		*target = duration
	}
	return nil
}
