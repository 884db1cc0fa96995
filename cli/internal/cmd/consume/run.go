package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// leaving is the default of --close-timeout.
const leaving = 30 * time.Second

// run consumes as a group member until it is interrupted, fails or has handled
// --count records.
func run(ctx context.Context, o *options) error {
	client, err := o.connect.Dial(ctx, o.io.Err)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // the consumer has connections of its own

	member := &session{options: o, printer: printer{out: o.io.Out, json: o.format == output.JSON, now: time.Now}}
	member.errors = &lockedWriter{w: o.io.Err}
	if !o.explain.none() {
		member.asked = make(chan *consumer.RebalanceEnded, maxAsked)
	}
	defer member.close()

	cfg, err := member.config(client)
	if err != nil {
		return err
	}
	member.ownGroup, err = o.checkGroup(ctx, client)
	if err != nil {
		return err
	}
	if !member.ownGroup && cfg.Sarama.ClientID == connect.ClientID {
		cfg.Sarama.ClientID = guestClientID
	}

	member.consumer, err = consumer.New(*cfg)
	if err != nil {
		return cmdutil.Usage("%s", flagNames.Replace(err.Error())) // New fails only for an invalid configuration
	}

	// After an interrupt, cli.Main must wait for the consumer to shut down.
	o.io.Linger.Store(int64(cfg.CloseTimeout + time.Second))
	stopReloading := member.reloads(cfg.Assignors)
	defer stopReloading()
	stopFollowing := member.followsPolicy()
	defer stopFollowing()

	finishExplaining := member.explains(ctx)
	runCtx := member.consumer.CloseOn(ctx, nil) // cli.Main handles a second interrupt
	err = member.consumer.Run(runCtx, member.handle)
	finishExplaining()

	// The library's errors cannot name the flags that fix them.
	if errors.Is(err, consumer.ErrNoCommonAssignor) {
		err = fmt.Errorf("%w; see the group's strategy with 'assignctl group describe', and set this member's with "+
			"--strategy", err)
	}
	if errors.Is(err, sarama.KError(wire.UnsupportedAssignor)) {
		err = fmt.Errorf("--server-assignor %s: not in the brokers' group.consumer.assignors", o.serverAssignor)
	}
	return errors.Join(member.failed(), withoutLateHooks(err))
}

// A session holds the command's state while it runs as a group member.
type session struct {
	options  *options
	printer  printer
	consumer *consumer.Consumer
	closers  []io.Closer
	asked    chan *consumer.RebalanceEnded // rebalances to explain; nil without --explain
	records  atomic.Int64
	failure  atomic.Pointer[error] // first output error

	errors   io.Writer // standard error, for any goroutine
	ownGroup bool      // only this command uses the group
	from     callbacks.Start

	assignors  []strategy.Assignor
	inputs     diagnose.Inputs
	splits     diagnose.Splits
	unassigned string // the last rebalance's warning; only the observer uses it
	deploy     string // the last rebalance's role; only the observer uses it
}

func (s *session) close() {
	for _, c := range s.closers {
		_ = c.Close() // all writes are done
	}
}

// config builds the consumer's configuration. It adds the assignors and the
// trace file to s.closers, which the caller closes even after an error.
func (s *session) config(client *connect.Client) (*consumer.Config, error) {
	opts := s.options
	from, err := start(opts.from, time.Now())
	if err != nil {
		return nil, err
	}

	saramaConfig := *client.Config()
	cfg := &consumer.Config{
		Brokers: client.Addrs(), Group: opts.group, Topics: opts.topics,
		Pattern:   consumer.Pattern{Match: opts.patterns, Exclude: opts.exclude},
		Callbacks: s.callbacks(), PrepareTimeout: opts.prepareTimeout, Sarama: &saramaConfig, MeasureLoad: opts.measure,
		GroupProtocol: consumer.GroupProtocol(opts.protocol), ServerAssignor: opts.serverAssignor,
		Conversion:     consumer.Conversion(opts.conversion),
		HandOver:       consumer.HandOver{After: opts.handOverAfter},
		SessionTimeout: opts.session, HeartbeatInterval: opts.heartbeat, Start: from, CloseTimeout: opts.closeTimeout,
		ReadUncommitted: opts.readUncommitted,
		// The handler fails only while the command is stopping. Retry forever,
		// so that the record never counts as processed.
		Failure:  consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: time.Second},
		Observer: consumer.ObserverFunc(s.observe), Logger: slog.New(slog.DiscardHandler),
	}
	if opts.commit != commitAuto {
		cfg.Commits = consumer.CommitManual
	}
	if opts.commit == commitNone {
		// The consumer would store Config.Start, and the group would begin there.
		s.from = from
		cfg.Start = callbacks.Start{}
	}
	if err := opts.describe(cfg); err != nil {
		return nil, err
	}

	for _, spec := range opts.strategies {
		spec = strings.TrimSpace(spec)
		assignor, err := specs.ParseForMember(spec)
		if err != nil {
			return nil, err
		}
		s.closers = append(s.closers, closer{assignor})
		if opts.onPrepare != "" && strategy.ProtocolOf(assignor) != strategy.ProtocolCooperative {
			return nil, cmdutil.Usage("--on-prepare requires cooperative strategies, such as 'sticky?cooperative'; "+
				"%s is eager", spec)
		}
		cfg.Assignors = append(cfg.Assignors, specified{assignor, spec})
	}
	s.assignors = cfg.Assignors

	if opts.trace != "" {
		f, err := os.OpenFile(opts.trace, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, fmt.Errorf("--trace: %w", err)
		}
		s.closers = append(s.closers, f)
		cfg.Trace = traceFile{f, s}
	}
	return cfg, nil
}

// describe sets the member's attributes from the environment, overridden by
// flags.
func (o *options) describe(cfg *consumer.Config) error {
	if err := consumer.FromEnvironment(cfg); err != nil {
		return cmdutil.Usage("%w", err)
	}
	cfg.Rack = cmp.Or(o.rack, cfg.Rack)
	cfg.InstanceID = cmp.Or(o.static, cfg.InstanceID)
	cfg.Capacity = cmp.Or(o.capacity, cfg.Capacity)
	cfg.Revision = cmp.Or(strings.TrimSpace(o.revision), cfg.Revision)
	if o.closeTimeoutGiven {
		cfg.CloseTimeout = o.closeTimeout
	}
	if len(o.labels) > 0 {
		cfg.Labels = map[string]string{}
	}
	for _, l := range o.labels {
		key, value, _ := strings.Cut(l, "=")
		cfg.Labels[key] = value
	}
	return nil
}

// A traceFile stops the command if writing the trace fails. Without this
// wrapper, the consumer would keep running after such an error.
type traceFile struct {
	*os.File
	session *session
}

// Write implements [io.Writer].
func (f traceFile) Write(line []byte) (int, error) {
	n, err := f.File.Write(line)
	if err != nil {
		f.session.keep(fmt.Errorf("--trace: %w", err))
	}
	return n, err
}

// specified pairs an assignor with its specification string, so that the trace
// can record that string.
type specified struct {
	strategy.Assignor
	spec string
}

// Unwrap returns the wrapped assignor, so that callers can check which optional
// interfaces it implements.
func (s specified) Unwrap() strategy.Assignor { return s.Assignor }

// Spec implements [consumer.Specified].
func (s specified) Spec() string { return s.spec }

// HostTraits lets the consumer recognise a plain assignor.
func (s specified) HostTraits() call.Traits { return call.Traits{AssignsExactlyAs: s.Assignor} }

// A closer closes an assignor.
type closer struct{ strategy.Assignor }

// Close implements [io.Closer].
func (c closer) Close() error { return strategy.Close(c.Assignor) }

// errEnough is the handler's error after --count records. Returning it leaves
// further records unprocessed.
var errEnough = errors.New("enough records")

// handle prints a record, and commits it if --commit is sync or async.
func (s *session) handle(ctx context.Context, m *consumer.Message) error {
	n := s.records.Add(1)
	if s.options.count > 0 && n > s.options.count {
		return errEnough
	}
	if !s.options.noRecords {
		if err := s.printer.record(m); err != nil {
			s.keep(err)
			return err
		}
	}
	switch s.options.commit {
	case commitSync:
		if err := m.Commit(ctx); err != nil && ctx.Err() == nil {
			s.problem(fmt.Sprintf("commit: %v", err))
		}
	case commitAsync:
		offsets := map[strategy.TopicPartition]callbacks.Offset{m.At(): {Offset: m.Offset + 1}}
		s.consumer.CommitAsync(offsets, func(err error) {
			if err != nil {
				s.problem(fmt.Sprintf("commit: %v", err))
			}
		})
	}
	if n == s.options.count {
		s.consumer.Stop()
	}
	return nil
}

// Assigned prints the event and runs its hook.
func (s *session) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	s.keep(s.printer.event("assign", &a.Event, a.Added, ""))
	if s.options.commit == commitNone {
		if err := s.startUncommitted(a); err != nil {
			return err
		}
	}
	return s.hook("on-assign", s.options.onAssign).run(ctx, "assign", &a.Event, a.Added, "")
}

// Revoked prints the event and runs its hook.
func (s *session) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	s.keep(s.printer.event("revoke", &r.Event, r.Removed, ""))
	if s.ownGroup && s.options.commit != commitNone {
		if err := s.markOffsets(ctx, r); err != nil {
			s.problem(fmt.Sprintf("commit: %v", err))
		}
	}
	return s.hook("on-revoke", s.options.onRevoke).run(ctx, "revoke", &r.Event, r.Removed, "")
}

// Lost prints the event and runs its hook.
func (s *session) Lost(ctx context.Context, l *callbacks.Loss) error {
	s.keep(s.printer.event("lost", &l.Event, l.Removed, string(l.Reason)))
	return s.hook("on-lost", s.options.onLost).run(ctx, "lost", &l.Event, l.Removed, string(l.Reason))
}

func (s *session) hook(flag, command string) *hook {
	h := &hook{flag: flag, command: command, errors: s.errors}
	// Behind a pipe, the command would see no terminal, and would fail if it
	// left a process in the background.
	if file := s.options.io.ErrFile; file != nil {
		h.errors = file
	}
	return h
}

// observe prints warnings, and queues rebalances for explanation.
func (s *session) observe(e consumer.Event) {
	if ended, ok := e.(consumer.RebalanceEnded); ok {
		s.ask(&ended)
		s.warnOfPolicy(&ended)
		s.noteDeploy(ended.Deploy)
	}
	if text := warning(e); text != "" {
		s.problem(text)
	}
}

func (s *session) problem(text string) { s.keep(s.printer.problem(text)) }

// keep records an output error and stops the run.
func (s *session) keep(err error) {
	if err != nil && s.failure.CompareAndSwap(nil, &err) {
		s.consumer.Stop()
	}
}

func (s *session) failed() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}
