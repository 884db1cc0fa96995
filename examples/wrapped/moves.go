package main

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
)

// logMoves prints the partitions that the member gains and loses.
var logMoves = callbacks.Funcs{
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
}
