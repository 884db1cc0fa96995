package saramagroup_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// replaceLog replaces records while a claim runs. The claim has either caught
// up, or still has old records in its buffer. All new records must arrive.
func replaceLog(t *testing.T, replace func(r *simulation, records int) []fakecluster.RecordID) {
	for _, cost := range []time.Duration{0, 100 * time.Millisecond} {
		for _, initial := range []int64{sarama.OffsetOldest, sarama.OffsetNewest} {
			for _, records := range []int{5, 60} { // the new log is shorter or longer
				t.Run(fmt.Sprintf("cost %v from %d with %d", cost, initial, records), func(t *testing.T) {
					inEveryMode(t, 1, func(r *simulation) {
						r.adjust = func(c *sarama.Config) {
							c.Consumer.Offsets.Initial = initial
							c.Consumer.Offsets.AutoCommit.Interval = time.Second
						}
						var seen tally
						h := seen.marking(cost)
						r.start("a", h)
						r.await(h, "claim", 1)
						r.produce(0, 50)
						time.Sleep(2500 * time.Millisecond)
						r.expect(&seen, replace(r, records))
						time.Sleep(2 * time.Second)
						r.equal("commit", r.committed(), r.fake.Log(r.at(0)).End())
					})
				})
			}
		}
	}
}

func TestATruncationLosesNoRecord(t *testing.T) {
	replaceLog(t, func(r *simulation, records int) []fakecluster.RecordID {
		return r.fake.ElectUnclean(r.at(0), 1, 10, records)
	})
}

func TestARecreatedTopicLosesNoRecord(t *testing.T) {
	replaceLog(t, func(r *simulation, records int) []fakecluster.RecordID {
		r.fake.DeleteTopic(r.name)
		r.fake.CreateTopic(r.name, 1)
		return r.produce(0, records)
	})
}
