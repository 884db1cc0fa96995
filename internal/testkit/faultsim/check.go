package faultsim

import (
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// A checker observes a simulation and reports violated invariants. It does not
// change the simulation's state.
type checker interface {
	after(w *World) error                                 // called after each event
	begun(p *Process, c *membership.Callback) error       // called when a callback begins
	ended(p *Process, c *membership.Callback) error       // called when a callback ends
	started(p *Process, tp strategy.TopicPartition) error // called when delivery of a partition starts
}

// A noopChecker reports nothing. Checkers embed it and override the methods
// that they need.
type noopChecker struct{}

func (noopChecker) after(*World) error                              { return nil }
func (noopChecker) begun(*Process, *membership.Callback) error      { return nil }
func (noopChecker) ended(*Process, *membership.Callback) error      { return nil }
func (noopChecker) started(*Process, strategy.TopicPartition) error { return nil }
