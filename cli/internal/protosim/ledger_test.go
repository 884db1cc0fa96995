package protosim

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestLedger(t *testing.T) {
	l := newLedger()
	p := func(n int32) strategy.TopicPartition { return strategy.TopicPartition{Topic: "t", Partition: n} }
	for n := range int32(3) {
		l.add(p(n), 0)
	}
	l.start(p(0), 1*time.Second)
	l.start(p(1), 2*time.Second)
	l.start(p(1), 4*time.Second) // a second member starts the same partition
	l.stop(p(1), "a", false, 5*time.Second)
	l.stop(p(0), "b", true, 6*time.Second)
	l.start(p(0), 9*time.Second)
	c := l.account(10 * time.Second)
	want := Cost{LongestGap: 10 * time.Second, Longest: p(2), Unowned: (1 + 2 + 3 + 10) * time.Second, Double: time.Second, Disturbed: 1}
	if c != want {
		t.Errorf("got %+v, wanted %+v", c, want)
	}
	if got := l.orphans(); len(got) != 1 || got[0] != p(2) {
		t.Errorf("orphans %v", got)
	}
	l.drop(p(2), 12*time.Second)
	c = l.account(20 * time.Second)
	if want := (Cost{Unowned: 2 * time.Second}); c != want {
		t.Errorf("afterwards got %+v, wanted %+v", c, want)
	}
}
