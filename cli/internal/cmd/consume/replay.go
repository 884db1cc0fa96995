package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/consumer"
)

// ofMembers lists the flags that apply only to group members.
var ofMembers = []string{
	"group", "topics", "pattern", "exclude", "strategy", "commit", "on-assign", "on-revoke", "on-lost", "static", "label", "capacity", "session-timeout", "heartbeat", "trace", "explain",
	"on-prepare", "on-discard", "prepare-timeout", "group-protocol", "server-assignor", "hand-over-after",
	"conversion", "measure-load", "revision", "close-timeout",
}

// checkReplay rejects flags that conflict with --partition.
func (o *options) checkReplay(changed func(string) bool) error {
	if len(o.chosen) == 0 {
		if changed("to") {
			return cmdutil.Usage("--to requires --partition, such as --partition orders:3")
		}
		return nil
	}

	var memberFlags []string
	for _, name := range ofMembers {
		if changed(name) {
			memberFlags = append(memberFlags, "--"+name)
		}
	}
	switch {
	case len(memberFlags) == 1 && memberFlags[0] == "--topics":
		return cmdutil.Usage("--topics cannot be used with --partition; --partition TOPIC reads a whole topic")
	case len(memberFlags) > 0:
		return cmdutil.Usage("--partition reads without a group, so it cannot be used with %s",
			strings.Join(memberFlags, ", "))
	}

	now := time.Now()
	if _, err := end(o.to, now); err != nil {
		return cmdutil.Usage("--to %s: %w", o.to, err)
	}
	if _, err := start(o.from, now); err != nil {
		return cmdutil.Usage("--from %s: %w", o.from, err)
	}

	// NewReader validates the ranges without connecting, so any address will
	// do.
	if _, err := consumer.NewReader(o.reader([]string{"localhost:9092"}, now)); err != nil {
		if wrong, ok := errors.AsType[*consumer.RangeError](err); ok {
			return cmdutil.Usage("--partition, --from %s, --to %s: %w", o.from, o.to, wrong)
		}
		return cmdutil.Usage("--partition: %w", err)
	}
	return nil
}

// reader returns the reader's configuration.
func (o *options) reader(brokers []string, now time.Time) consumer.ReaderConfig {
	cfg := consumer.ReaderConfig{
		Brokers: brokers, CloseTimeout: leaving, Logger: slog.New(slog.DiscardHandler),
		ReadUncommitted: o.readUncommitted,
		// The handler fails only while the command is stopping. Retry forever,
		// so that the record never counts as processed.
		Failure: consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: time.Second},
	}
	from, _ := start(o.from, now) // already validated
	to, _ := end(o.to, now)
	for _, c := range o.chosen {
		cfg.Ranges = append(cfg.Ranges, consumer.Range{Topic: c.topic, Partitions: c.partitions, From: from, To: to})
	}
	return cfg
}

// A replay holds the state of a --partition run, which reads without a group.
type replay struct {
	options *options
	printer printer
	reader  *consumer.Reader
	records atomic.Int64
	enough  atomic.Bool           // --count has been reached
	failure atomic.Pointer[error] // first output error
}

func runReplay(ctx context.Context, o *options) error {
	client, err := o.connect.Dial(ctx, o.io.Err)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // the reader has connections of its own
	r := &replay{options: o, printer: printer{out: o.io.Out, json: o.format == output.JSON, now: time.Now}}
	cfg := o.reader(client.Addrs(), time.Now())
	conf := *client.Config()
	conf.RackID = cmp.Or(o.rack, os.Getenv("ASSIGNKIT_RACK"))
	cfg.Sarama, cfg.Observer = &conf, consumer.ObserverFunc(r.observe)
	r.reader, err = consumer.NewReader(cfg)
	if err != nil {
		return err
	}
	o.io.Linger.Store(int64(leaving + time.Second))
	err = r.reader.Run(ctx, r.handle)
	switch incomplete := errors.Is(err, consumer.ErrIncomplete); {
	case r.failure.Load() != nil:
		return *r.failure.Load()
	case incomplete && r.enough.Load():
		return nil
	case incomplete && ctx.Err() != nil:
		return ctx.Err()
	}
	return r.explain(client, err)
}

// readerOptions replaces the library's advice by the command's.
var readerOptions = strings.NewReplacer("set ReaderConfig.OutOfRange to OutOfRangeEarliest", "use --from earliest")

// explain adds detail to err if the cause is a missing topic or ACL, or deleted
// records.
func (r *replay) explain(client *connect.Client, err error) error {
	wrong, ok := errors.AsType[*consumer.RangeError](err)
	switch {
	case ok && wrong.Partition == -1 && errors.Is(err, consumer.ErrNoPartition):
		return fmt.Errorf("topic %s does not exist", wrong.Topic)
	case ok && errors.Is(err, consumer.ErrRange):
		return errors.New(readerOptions.Replace(err.Error()))
	case !ok || !errors.Is(err, consumer.ErrTopicUnauthorized):
		return err
	}
	return client.Explain(err, connect.Access{Operation: "Read", Resource: connect.Topic, Name: wrong.Topic})
}

// handle prints a record.
func (r *replay) handle(_ context.Context, m *consumer.Message) error {
	n := r.records.Add(1)
	if r.options.count > 0 && n > r.options.count {
		return errEnough
	}
	if !r.options.noRecords {
		if err := r.printer.record(m); err != nil {
			r.keep(err)
			return err
		}
	}
	if n == r.options.count {
		r.enough.Store(true)
		r.reader.Stop()
	}
	return nil
}

// observe prints warnings, and reports each partition that reaches the end of
// its offset range.
func (r *replay) observe(e consumer.Event) {
	if ended, ok := e.(consumer.RangeEnded); ok {
		r.keep(r.printer.end(&ended))
	}
	if text := warning(e); text != "" {
		r.keep(r.printer.problem(text))
	}
}

// keep records an output error and stops the run.
func (r *replay) keep(err error) {
	if err != nil && r.failure.CompareAndSwap(nil, &err) {
		r.reader.Stop()
	}
}

// end prints that a partition has reached the end of its range.
func (p *printer) end(e *consumer.RangeEnded) error {
	if p.json {
		return p.print(&line{Event: "end", Topic: e.Partition.Topic, Partition: &e.Partition.Partition, Offset: &e.Next})
	}
	return p.text("end     %s-%d@%d", e.Partition.Topic, e.Partition.Partition, e.Next)
}
