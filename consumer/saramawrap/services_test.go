package saramawrap_test

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// These tests imitate brokers other than the latest Kafka.

// pinning returns a static member whose rules give the partitions below a number
// to the instance "b", and the others to "a".
func (r *rig) pinning(instance string, below int) setup {
	s := r.withRules(fmt.Sprintf(`eligible: (partition.number < %d) == (member.instance == "b")`, below))
	return adjusted(s, func(c *sarama.Config) { c.Consumer.Group.InstanceId = instance })
}

func inSaramagroup(s setup) setup {
	s.unwatched = true
	s.open = saramagroup.Options{Assignors: s.Assignors, Logger: slog.New(slog.DiscardHandler)}.NewConsumerGroup
	return s
}

func TestStaticGroupGetsNewRulesOnRedpanda(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		as     func(setup) setup
		before assignment
	}{
		"eager": {as: func(s setup) setup { return s }, before: assignment{"a": {1, 2}, "b": {0}}},
		"cooperative": {
			as:     func(s setup) setup { return adjusted(s, cooperatively(setup{}).adjust) },
			before: assignment{"a": {1, 2}, "b": {0}},
		},
		"attached":                    {as: attached, before: assignment{"a": {1, 2}, "b": {0}}},
		"attached without partitions": {as: attached, before: assignment{"a": nil, "b": {0, 1, 2}}},
		"saramagroup":                 {as: inSaramagroup, before: assignment{"a": {1, 2}, "b": {0}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 3, 0)
			var redpanda faultnet.Redpanda
			start := func(instance string, below int) *app {
				return r.start(instance, through(test.as(r.pinning(instance, below)), redpanda.Edit))
			}
			a := start("a", len(test.before["b"]))
			a.waitFor("setup")
			b := start("b", len(test.before["b"]))
			r.await(test.before, a, b)

			b.stop()
			b = start("b", 2)
			r.await(test.before, a, b)
			a.stop()
			a = start("a", 2)

			r.await(assignment{"a": {2}, "b": {0, 1}}, a, b)
			a.expectNoErrors()
		})
	}
}

func TestStaticLeaderOfANewGroupJoinsOnce(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		a := r.start("a", r.pinning("a", 0))

		if _, generation := r.settle(a); generation != 1 {
			r.Errorf("the generation = %d, want 1", generation)
		}
		a.expectSteps("assign setup")
	})
}

// Kafka 2.4 cannot be asked for stable offsets, although Version allows that.
func TestStartsAreStoredOnKafka24(t *testing.T) {
	t.Parallel()
	for _, version := range []sarama.KafkaVersion{sarama.DefaultVersion, sarama.MaxVersion} {
		t.Run(version.String(), func(t *testing.T) {
			r := newRig(t, 2, 5)
			n := r.newcomer(false)
			n.config.Version = version
			faultnet.Through(n.config).SetEdit(func(x *faultnet.Exchange) {
				faultnet.LimitVersion(x, kmsg.OffsetFetch, 6)
			})

			n.run(0, func(s session, m message) error {
				s.MarkMessage(m, "")
				s.Commit()
				return nil
			})

			r.expectCommits(6, 5)
		})
	}
}
