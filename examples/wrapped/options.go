package main

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/strategy"
)

// modulo gives partition n to the nth member, wrapping around.
var modulo = strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
	return c.Members[int(c.Partition)%len(c.Members)]
})

func options(assignor strategy.Assignor) saramawrap.Options {
	return saramawrap.Options{
		Assignors: []strategy.Assignor{assignor},
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				fmt.Println("assigned", a.Added)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				fmt.Println("revoked", r.Removed)
				return nil
			},
			OnLost: func(_ context.Context, l *callbacks.Loss) error {
				fmt.Println("lost", l.Removed)
				return nil
			},
		},
	}
}
