package main

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// ours names this project's library, with which all other libraries are
// compared.
const ours = "assignkit"

// ourPeers returns our eager and cooperative sticky assignors, the baselines.
func ourPeers() []Peer {
	var list []Peer
	for _, a := range []strategy.Assignor{sticky.Assignor{}, strategy.Cooperative(sticky.Assignor{})} {
		list = append(list, Peer{
			Library: ours, Assignor: a.Name(), Cooperative: strategy.ProtocolOf(a) == strategy.ProtocolCooperative,
			Prepare: func(g *strategy.Group) (Call, error) {
				return func(ctx context.Context) (plan, time.Duration, error) { return assignOurs(ctx, a, g) }, nil
			},
		})
	}
	return list
}

// assignOurs times one call of an assignkit assignor. The time includes
// converting topic and member names, as it does for the other libraries.
func assignOurs(ctx context.Context, a strategy.Assignor, g *strategy.Group) (plan, time.Duration, error) {
	fresh := *g // a copy has no cached strategy.Table, so building the table is timed too
	started := time.Now()
	answer, err := a.Assign(ctx, &fresh)
	took := time.Since(started)
	if err != nil {
		return nil, took, err
	}
	p := make(plan, len(answer.Members))
	for id, list := range answer.Members {
		p[id] = ownedMap(list)
	}
	return p, took, nil
}
