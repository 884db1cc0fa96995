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

func deliver(g *Guard, next int64) {
	g.BeginDelivery(context.Background(), p)
	g.EndDelivery(p, next)
}

func transact(g *Guard, offset int64) bool {
	return g.BeginTransaction(map[strategy.TopicPartition]int64{p: offset})
}

// The fetch finds offset 10 in each case.
func TestBeginWrite(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*Guard) // the fetch
		want          bool
	}{
		"nothing happens":          {want: true},
		"a commit has ended":       {before: func(g *Guard) { g.BeginCommit(p); g.EndCommit(p) }, want: true},
		"a commit is in flight":    {before: func(g *Guard) { g.BeginCommit(p) }},
		"a commit follows":         {after: func(g *Guard) { g.BeginCommit(p); g.EndCommit(p) }},
		"a transaction has ended":  {before: func(g *Guard) { transact(g, 10) }, want: true},
		"a transaction is open":    {before: func(g *Guard) { transact(g, 11) }},
		"a transaction follows":    {after: func(g *Guard) { transact(g, 10) }},
		"a transaction timed out":  {before: func(g *Guard) { transact(g, 11); time.Sleep(time.Hour) }, want: true},
		"all records are in":       {before: func(g *Guard) { deliver(g, 10) }, want: true},
		"a record is held":         {before: func(g *Guard) { deliver(g, 11) }},
		"it is held with trust":    {before: func(g *Guard) { deliver(g, 11); g.Trust() }, want: true},
		"it was released":          {before: func(g *Guard) { deliver(g, 11); g.Release(p) }, want: true},
		"records come again":       {before: func(g *Guard) { deliver(g, 5) }},
		"a handler runs":           {before: func(g *Guard) { g.BeginDelivery(context.Background(), p) }},
		"another write is running": {before: func(g *Guard) { g.BeginWrite(p, g.Now(), 10); g.Forget(p) }},
		"another write follows":    {after: func(g *Guard) { g.BeginWrite(p, g.Now(), 10); g.EndWrite(p) }},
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
			got := g.BeginWrite(p, moment, 10)
			if got != c.want {
				t.Errorf("%s: BeginWrite = %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestWriteHoldsTheApplicationBack(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var g Guard
		g.BeginWrite(p, g.Now(), None)
		delivered := make(chan bool, 1)
		go func() { delivered <- g.BeginDelivery(t.Context(), p) }()
		time.Sleep(time.Second)
		synctest.Wait()
		if len(delivered) > 0 || transact(&g, 1) {
			t.Error("a delivery or a transaction began, want both to wait")
		}
		g.EndWrite(p)
		if !<-delivered || !transact(&g, 1) {
			t.Error("a delivery or a transaction failed, want both to begin")
		}
	})
}
