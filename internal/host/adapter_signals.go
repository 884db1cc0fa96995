package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/guard"
)

var errNoLoad = errors.New("only packages consumer and saramagroup time handlers for the load signals; " +
	"use one of those, or an assignor without them")

// newCollector returns the collector that the adapter uses: its own, which ends
// with a.stop, or that of the adapter beside it. It returns nil if the adapter
// does not measure.
func (a *Adapter) newCollector() *Collector {
	switch o := &a.settings; {
	case o.Signals == nil:
		return nil
	case o.Beside != nil:
		return o.Beside.opts.Collector
	}

	ctx, stop := context.WithCancel(context.Background())
	a.stop = stop
	return NewCollector(ctx, CollectorOptions{
		Signals: *a.settings.Signals, Connect: a.connect, NoLoad: errNoLoad, Call: guard.Call,
		Missing: a.reportMissing, Trouble: a.reportMeasuring,
	})
}

// checkSignals refuses an assignor that needs a load signal, unless the
// application measures that. An adapter sees no handlers, so it has no load
// reports.
func (a *Adapter) checkSignals(names []string) error {
	c := a.opts.Collector
	for _, name := range names {
		if c != nil && workload.IsSignal(name) && c.custom[name] == nil {
			return fmt.Errorf("assignor %s needs the signal %s: %w", a.Name(), name, errNoLoad)
		}
	}
	return nil
}

func (a *Adapter) connect() (Cluster, error) {
	if c := a.client.Load(); c != nil {
		return c.Connect()
	}
	return nil, fmt.Errorf("the assignor has no access to the brokers; %s", a.settings.Fix)
}

// reportMissing counts and logs a signal that an assignment had to do without.
func (a *Adapter) reportMissing(m MissingSignal) {
	a.observe(Observer.SignalMissing)
	args := []any{
		"generation", m.Generation, "signal", m.Signal,
		"topics", len(m.Topics), "partial_topics", len(m.Partly), "members", len(m.Members),
	}
	if m.Err != nil {
		args = append(args, "error", m.Err)
	}
	a.groupLogger().Warn("assigning without a signal", args...)
}

// reportMeasuring logs that measuring a signal has begun to fail, or has
// recovered if err is nil.
func (a *Adapter) reportMeasuring(signal string, err error) {
	if err == nil {
		a.groupLogger().Info("measuring a signal recovered", "signal", signal)
		return
	}
	a.observe(Observer.SignalFailed)
	a.groupLogger().Warn("measuring a signal failed", "signal", signal, "error", err)
}

func (a *Adapter) groupLogger() *slog.Logger {
	if c := a.client.Load(); c != nil {
		return a.Logger().With("group", c.Group)
	}
	return a.Logger()
}
