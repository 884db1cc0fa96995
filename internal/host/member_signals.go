package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

var errUntimed = errors.New("only packages consumer and saramagroup can measure the load signals; " +
	"use one of those packages, or an assignor that needs no load signal")

// whyNoLoad says why a member without [Options.LoadReports] lacks the load
// signals.
func (m *Member) whyNoLoad() error {
	if m.opts.Native {
		return errors.New("consumer: no assignor used load when the member was created; restart the members")
	}
	return errUntimed
}

// Collector returns the member's collector, or nil without [Options.Signals].
func (m *Member) Collector() *Collector { return m.collector }

// checkSignals refuses an assignor that needs one of the named signals, if the
// member can never measure it. A client that measures nothing refuses none, as
// its user could not add a source.
func (h *Host) checkSignals(names []string) error {
	c := h.Member.collector
	if c == nil {
		return nil
	}
	for _, name := range names {
		if !h.Member.opts.Native && workload.IsSignal(name) && c.custom[name] == nil {
			return fmt.Errorf("assignor %s needs the signal %s: %w", h.Name(), name, errUntimed)
		}
	}
	return CheckSources(h.Chain, names, c.opts.Signals.Measure)
}

// CheckSources refuses an assignor whose constraints or classes always read one
// of the named signals, unless that is built in or among those to measure. Any
// member may lead, so it does not help if other members have a source.
func CheckSources(a strategy.Assignor, names []string, measure []strategy.Signal) error {
	for _, name := range names {
		isSource := func(s strategy.Signal) bool { return s.Name == name }
		isBuiltIn := name == strategy.SignalLag || name == strategy.SignalRate || workload.IsSignal(name)
		isMeasured := isBuiltIn || slices.ContainsFunc(measure, isSource)

		// A wrapper that supplies signals itself states its own constraints.
		needs := func(link describe.Link) bool {
			traits := call.TraitsOf(strategy.ConstrainerOf(link.Assignor))
			return traits.NeedsSignal != nil && traits.NeedsSignal(name)
		}
		if !isMeasured && slices.ContainsFunc(describe.Assignor(a).Links, needs) {
			return fmt.Errorf("assignor %s needs the signal %s: %w, or give the signal a default in the rules with ??",
				a.Name(), name, errUnmeasured)
		}
	}
	return nil
}

func (m *Member) connect() (Cluster, error) {
	if c := m.client.Load(); c != nil {
		return c.Connect()
	}
	return nil, fmt.Errorf("the assignor has no access to the brokers; %s", m.opts.Fix)
}

// reportMissing reports a signal that an assignment had to do without.
func (m *Member) reportMissing(missing MissingSignal) {
	args := []any{
		"generation", missing.Generation, "signal", missing.Signal,
		"topics", len(missing.Topics), "partial_topics", len(missing.Partly), "members", len(missing.Members),
	}
	if missing.Err != nil {
		args = append(args, "error", missing.Err)
	}
	m.Logger().Warn("assigning without a signal", args...)

	if m.opts.OnMissingSignal != nil {
		m.opts.OnMissingSignal(missing)
	}
}

// reportMeasuring reports that measuring a signal has begun to fail, or has
// recovered if err is nil.
func (m *Member) reportMeasuring(signal string, err error) {
	if err == nil {
		m.Logger().Info("measuring a signal recovered", "signal", signal)
	} else {
		m.Logger().Warn("measuring a signal failed", "signal", signal, "error", err)
	}

	if m.opts.OnSignalTrouble != nil {
		m.opts.OnSignalTrouble(signal, err)
	}
}
