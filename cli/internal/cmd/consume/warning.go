package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// warning returns the message to print for an event, or "" if the user need not
// know about it.
func warning(event consumer.Event) string {
	switch e := event.(type) {
	case consumer.CallbackReturned:
		if e.Err != nil {
			return e.Err.Error()
		}
	case consumer.CallbackBlocked:
		return fmt.Sprintf("the callback for %s has been running for %v; the group will wait another %v", e.Callback,
			e.For.Round(time.Millisecond), e.Left.Round(time.Millisecond))
	case consumer.CommitFailed:
		return e.Err.Error()
	case consumer.OffsetOutOfRange:
		if e.Next < 0 {
			return "" // the command's error says it
		}
		return fmt.Sprintf("%s-%d: offset %d is out of range (%d to %d); continuing at %d", e.Partition.Topic,
			e.Partition.Partition, e.Wanted, e.Start, e.End, e.Next)
	case consumer.ReadTrouble:
		if errors.Is(e.Err, consumer.ErrOpenTransaction) {
			return fmt.Sprintf("%s-%d: %v", e.Partition.Topic, e.Partition.Partition, e.Err)
		}
		if e.Err != nil {
			return fmt.Sprintf("fetching %s-%d failed; retrying: %v", e.Partition.Topic, e.Partition.Partition, e.Err)
		}
	case consumer.BrokerTrouble:
		if e.Err != nil {
			return fmt.Sprintf("fetching from broker %d at %s failed; retrying: %v", e.Broker, e.Addr, e.Err)
		}
	case consumer.FetchRestarted:
		return fmt.Sprintf("%s-%d was not fetched for %v; restarting the fetch", e.Partition.Topic,
			e.Partition.Partition, e.For.Round(time.Millisecond))
	case consumer.TopicRecreated:
		return fmt.Sprintf("topic %s was deleted and recreated", e.Topic)
	case consumer.TopicMissing:
		return fmt.Sprintf("topic %s does not exist; waiting for it", e.Topic)
	case consumer.TopicsMatched:
		if len(e.Topics) == 0 {
			return "no topic matches --pattern; waiting for one"
		}
	case consumer.AssignorFailed:
		return fmt.Sprintf("strategy %s failed: %v; falling back to %s", e.Failure.Assignor, e.Failure.Err,
			e.Failure.Next)
	case consumer.SignalTrouble:
		if e.Err != nil {
			return fmt.Sprintf("measuring %s failed: %v", e.Signal, e.Err)
		}
	case consumer.GroupTrouble:
		return e.Err.Error()
	case consumer.CoordinatorLost:
		return fmt.Sprintf("the group coordinator is unavailable: %v", e.Err)
	}
	return ""
}

// warnOfPolicy warns of missing inputs, split units and unassigned partitions,
// if this member led the rebalance.
func (s *session) warnOfPolicy(e *consumer.RebalanceEnded) {
	d := e.Decision
	if d == nil {
		return
	}
	var missing []string
	var suspects diagnose.Suspects
	for _, a := range s.assignors {
		if a.Name() == e.Assignor {
			missing = s.inputs.Missing(diagnose.Absent(strategy.InputsOf(a), d.Group), d.Group)
			suspects = diagnose.SuspectsOf(a)
			s.warnOfSplit(a, d)
		}
	}
	s.warn(diagnose.MissingWarning(missing))
	unassigned := diagnose.UnassignedOf(d.Group, d.Assignment, suspects.After(d.Failures)).Warning()
	if unassigned != s.unassigned {
		s.warn(unassigned)
	}
	s.unassigned = unassigned
}

// warnOfSplit repeats the leader's check, because its log is discarded.
func (s *session) warnOfSplit(a strategy.Assignor, d *consumer.Decision) {
	last := round.Round{Assignor: a, Warn: func(message string, err error) { s.warn(message + ": " + err.Error()) }}
	decision := &round.Decision{Group: d.Group, Assignment: *d.Assignment, Failures: d.Failures, By: a}
	s.warn(last.NewSplit(context.Background(), decision, &s.splits).Warning())
}

// warn prints a warning to standard error, unless it is empty.
func (s *session) warn(text string) {
	if text != "" {
		fmt.Fprintf(s.errors, "%s: %s\n", s.options.io.Name, output.CleanText(text))
	}
}

// noteDeploy says for whom the member waits, if that has changed.
func (s *session) noteDeploy(role string) {
	if role != "" && role != s.deploy {
		s.warn("this member " + role)
	}
	s.deploy = role
}
