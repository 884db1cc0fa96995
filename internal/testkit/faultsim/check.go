package faultsim

import (
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// A checker observes a history and says what must not be. It changes nothing.
type checker interface {
	after(w *World) error                                 // each event
	begun(p *Process, c *membership.Callback) error       // a callback
	ended(p *Process, c *membership.Callback) error       // a callback
	started(p *Process, tp strategy.TopicPartition) error // delivery of a partition
}

// A noopChecker reports nothing. Checkers embed it and override the methods
// that they need.
type noopChecker struct{}

func (noopChecker) after(*World) error                              { return nil }
func (noopChecker) begun(*Process, *membership.Callback) error      { return nil }
func (noopChecker) ended(*Process, *membership.Callback) error      { return nil }
func (noopChecker) started(*Process, strategy.TopicPartition) error { return nil }
