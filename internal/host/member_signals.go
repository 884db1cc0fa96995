package host

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/internal/group/workload"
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

// checkSignals refuses an assignor that needs a load signal which the client can
// never measure, unless the application measures that signal itself.
func (h *Host) checkSignals(names []string) error {
	c := h.Member.collector
	for _, name := range names {
		if c != nil && !h.Member.opts.Native && workload.IsSignal(name) && c.custom[name] == nil {
			return fmt.Errorf("assignor %s needs the signal %s: %w", h.Name(), name, errUntimed)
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
