package fakecluster

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// Other tests use epochEnd to validate commits, so epochEnd needs its own test.
func TestEpochEnd(t *testing.T) {
	c := New(t, Options{})
	defer c.Close()
	at := strategy.TopicPartition{Topic: "t"}
	c.CreateTopic(at.Topic, 1)
	c.Elect(at, 0) // epoch 0 has no records
	c.Produce(at, 100)
	c.Elect(at, 1)
	c.Produce(at, 50)
	c.ElectUnclean(at, 2, 62, 20) // truncates the log at offset 60, which removes epoch 2
	c.Elect(at, 0)

	for _, want := range []struct {
		requested, epoch int32
		end              int64
	}{{-1, -1, -1}, {0, 0, 0}, {1, 1, 60}, {2, 1, 60}, {3, 3, 80}, {4, 4, 80}, {5, -1, -1}} {
		if epoch, end := c.Log(at).epochEnd(want.requested); epoch != want.epoch || end != want.end {
			t.Errorf("got epoch %d and end %d, want %+v", epoch, end, want)
		}
	}
}
