package resume_test

import (
	"context"
	"errors"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestCommitsFollowTheRecordsAfterAStartBeyondTheLog(t *testing.T) {
	for story, initial := range map[string]int64{"oldest": sarama.OffsetOldest, "newest": sarama.OffsetNewest} {
		t.Run(story, func(t *testing.T) {
			inEveryHostAndMode(t, func(p *program) {
				p.config.Consumer.Offsets.Initial = initial
				p.handle = markAndCommit
				p.callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) (err error) {
					for at := range callbacks.Each(a.Added) {
						err = errors.Join(err, a.SetStart(at, callbacks.Start{From: callbacks.FromOffset, Offset: 100}))
					}
					return err
				}}
				stop := p.start()

				embeddedtest.Produce(p.T, p.cluster, name, 0, 1)
				for <-p.handled < 5 {
				}
				stop()

				if got := p.commits()[0]; got != 6 {
					p.Errorf("the commit = %d, want 6", got)
				}
			})
		})
	}
}

// Partition 0 has five records to read, and partition 1 has none at first.
func TestPauseInOnAssign(t *testing.T) {
	first := map[string][]int32{name: {0}}
	for story, test := range map[string]struct{ pause, resume func(sarama.ConsumerGroup) }{
		"Resume": {
			pause:  func(g sarama.ConsumerGroup) { g.Pause(first) },
			resume: func(g sarama.ConsumerGroup) { g.Resume(first) },
		},
		"ResumeAll": {pause: func(g sarama.ConsumerGroup) { g.Pause(first) }, resume: sarama.ConsumerGroup.ResumeAll},
	} {
		t.Run(story, func(t *testing.T) {
			inHosts(t, []string{"saramagroup", "constructor"}, true, func(p *program) {
				p.commit(0, 0)
				p.commit(1, 5)
				var group sarama.ConsumerGroup
				p.callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
					test.pause(group)
					return nil
				}}
				group, handler := p.open()

				// A session must be able to end during the pause.
				p.run(group, handler, name, 2)()
				defer p.run(group, handler, name, 2)()
				for want := int64(5); want < 8; want++ {
					p.expectFirst(name, 1, want, want)
				}

				test.resume(group)
				p.expectFirst(name, 0, 0, 5)
			})
		})
	}
}

func TestPauseAllInOnAssignPausesNoNewPartition(t *testing.T) {
	inHosts(t, []string{"saramagroup", "constructor"}, true, func(p *program) {
		p.commit(0, 0)
		p.commit(1, 5)
		var group sarama.ConsumerGroup
		p.callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			group.PauseAll()
			return nil
		}}

		group, handler := p.open()
		defer p.run(group, handler, name, 2)()

		p.expectFirst(name, 0, 0, 5)
	})
}
