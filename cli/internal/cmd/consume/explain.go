package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/explanation"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// explainTime is how long the explanations of one rebalance may take.
	explainTime = 10 * time.Second
	// maxMoved limits the moved partitions that are explained per rebalance.
	maxMoved = 10
	// maxAsked limits the queue of rebalances that --explain has yet to print.
	maxAsked = 16
)

// questions holds the values of --explain.
type questions struct {
	moved bool
	of    []strategy.TopicPartition
}

// Set parses one --explain value.
func (q *questions) Set(text string) error {
	if text == "moved" {
		q.moved = true
		return nil
	}
	of, err := explanation.ParsePartition(text)
	if err != nil {
		return fmt.Errorf("%w, nor \"moved\"", err)
	}
	if !slices.Contains(q.of, of) {
		q.of = append(q.of, of)
	}
	return nil
}

func (q *questions) none() bool { return !q.moved && len(q.of) == 0 }

// explains starts a goroutine that explains rebalances, because explaining can
// be slow. The returned function finishes the queued explanations and stops the
// goroutine.
func (s *session) explains(ctx context.Context) (end func()) {
	if s.asked == nil {
		return func() {}
	}
	ended := make(chan struct{})
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			select {
			case e := <-s.asked:
				s.explain(ctx, e)
			case <-ended:
				if len(s.asked) == 0 {
					return
				}
			}
		}
	})
	return func() {
		close(ended)
		loop.Wait()
	}
}

// ask queues a rebalance for explanation without blocking.
func (s *session) ask(e *consumer.RebalanceEnded) {
	if s.asked == nil {
		return
	}
	select {
	case s.asked <- e:
	default:
		s.problem(fmt.Sprintf("skipped the explanation of generation %d: too many earlier ones are still in progress",
			e.Generation))
	}
}

// explain prints the reasons for an assignment, if this member computed it.
func (s *session) explain(ctx context.Context, rebalance *consumer.RebalanceEnded) {
	decision := rebalance.Decision
	if decision == nil {
		s.keep(s.printer.leader(rebalance))
		return
	}

	// Queued explanations are finished even after an interrupt.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), explainTime)
	defer cancel()

	asked := &s.options.explain
	explainOne := func(partition strategy.TopicPartition, brief bool) {
		reasons, err := decision.Explain(ctx, partition)
		if err != nil {
			if wrong, ok := errors.AsType[*strategy.GroupError](err); ok {
				err = wrong
			}
			s.problem(fmt.Sprintf("--explain %s:%d: %v", partition.Topic, partition.Partition, err))
			return
		}

		// A brief explanation lists only the members involved in the move.
		if brief {
			reasons.Members = slices.DeleteFunc(reasons.Members, func(c strategy.Candidate) bool {
				return c.Member != reasons.Before && c.Member != reasons.Owner && c.Member != reasons.For
			})
		}
		s.keep(s.printer.explanation(rebalance, &reasons))
	}

	for _, of := range asked.of {
		explainOne(of, false)
	}
	if !asked.moved {
		return
	}

	// The named partitions are not explained a second time.
	moved, more, err := changes(decision, asked.of)
	if err != nil {
		s.problem(fmt.Sprintf("--explain moved: %v", err))
		return
	}
	for _, of := range moved {
		explainOne(of, true)
	}
	if more > 0 {
		s.keep(s.printer.more(rebalance, more))
	}
}

// changes lists the first few partitions whose owner changed, and counts the
// rest. It skips the partitions in the second argument, which have already been
// explained. A partition that awaits the next cooperative round counts as
// unowned.
func changes(d *consumer.Decision, told []strategy.TopicPartition) (list []strategy.TopicPartition, more int, err error) {
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return nil, 0, err
	}
	for i, now := range t.Owners(d.Assignment) {
		if int(now) == t.Owner(i) {
			continue
		}
		switch name := t.Name(i); {
		case slices.Contains(told, name):
		case len(list) == maxMoved:
			more++
		default:
			list = append(list, name)
		}
	}
	return list, more, nil
}

// leader prints the group leader's id, because only the leader can explain an
// assignment.
func (p *printer) leader(e *consumer.RebalanceEnded) error {
	if p.json {
		return p.print(&line{Event: "explain", Member: e.MemberID, Generation: &e.Generation, Leader: e.LeaderID})
	}
	if e.ByBroker {
		return p.text("explain the broker assigns the group (KIP-848)  generation %d", e.Generation)
	}
	return p.text("explain only the group leader, %s, knows the reasons  generation %d", output.Clean(e.LeaderID),
		e.Generation)
}

// explanation prints why a partition was assigned to its owner.
func (p *printer) explanation(e *consumer.RebalanceEnded, x *strategy.Explanation) error {
	if p.json {
		return p.print(&line{Event: "explain", Member: e.MemberID, Generation: &e.Generation, Strategy: e.Decision.Assignor, Explanation: x})
	}
	text := output.Clean(strings.TrimSpace(x.Why))
	if x.Derived {
		text += " (" + output.Clean(x.Assignor) + " does not report its reasons; inferred from the assignment)"
	}
	return p.text("explain %s:%d %s, decided by %s: %s  generation %d", output.Clean(x.Topic), x.Partition, x.Fate, output.Clean(string(x.Decided)), text, e.Generation)
}

// more prints how many further partitions changed owner but were not explained.
func (p *printer) more(e *consumer.RebalanceEnded, n int) error {
	if p.json {
		return p.print(&line{Event: "explain", Member: e.MemberID, Generation: &e.Generation, More: n})
	}
	return p.text("explain ... and %d more that changed owner; select one with --explain TOPIC:PARTITION  "+
		"generation %d", n, e.Generation)
}

// text prints a line with a timestamp.
func (p *printer) text(format string, args ...any) error {
	return p.write([]byte(p.now().Format("15:04:05.000") + "  " + fmt.Sprintf(format, args...) + "\n"))
}
