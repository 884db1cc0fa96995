package commitguard

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var p = strategy.TopicPartition{Topic: "orders"}

func deliver(g *Guard) { g.BeginDelivery(context.Background(), p) }

func transact(g *Guard) bool { return g.BeginTransaction([]strategy.TopicPartition{p}) }

// The fetch finds no offset in each case.
func TestBeginWrite(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*Guard) // the fetch
		want          bool
	}{
		"nothing happens":          {want: true},
		"a commit has ended":       {before: func(g *Guard) { g.BeginCommit(p); g.EndCommit(p) }, want: true},
		"a commit is in flight":    {before: func(g *Guard) { g.BeginCommit(p) }},
		"a commit follows":         {after: func(g *Guard) { g.BeginCommit(p); g.EndCommit(p) }},
		"a transaction is open":    {before: func(g *Guard) { transact(g) }},
		"a transaction follows":    {after: func(g *Guard) { transact(g) }},
		"a record is held":         {before: deliver},
		"it is held with trust":    {before: func(g *Guard) { deliver(g); g.Trust() }, want: true},
		"it was released":          {before: func(g *Guard) { deliver(g); g.Release(p) }, want: true},
		"another write is running": {before: func(g *Guard) { g.BeginWrite(p, g.Now()); g.Forget(p) }},
		"another write follows":    {after: func(g *Guard) { g.BeginWrite(p, g.Now()); g.EndWrite(p) }},
	} {
		tune.Bubble(t, func(t *testing.T) {
			var g Guard
			if c.before != nil {
				c.before(&g)
			}
			moment := g.Now()
			if c.after != nil {
				c.after(&g)
			}
			got := g.BeginWrite(p, moment)
			if got != c.want {
				t.Errorf("%s: BeginWrite = %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestWriteHoldsTheApplicationBack(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var g Guard
		g.BeginWrite(p, g.Now())
		delivered := make(chan bool, 1)
		go func() { delivered <- g.BeginDelivery(t.Context(), p) }()
		time.Sleep(time.Second)
		synctest.Wait()
		if len(delivered) > 0 || transact(&g) {
			t.Error("a delivery or a transaction began, want both to wait")
		}
		g.EndWrite(p)
		if !<-delivered || !transact(&g) {
			t.Error("a delivery or a transaction failed, want both to begin")
		}
	})
}
