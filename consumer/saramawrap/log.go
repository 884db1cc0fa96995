package saramawrap

import (
	"cmp"
	"context"
	"log/slog"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// limitErrors returns a logger that limits the repeats of each error message.
// The loop around Consume repeats a failing OnAssign many times a second.
func limitErrors(logger *slog.Logger) *slog.Logger {
	return slog.New(&limitingHandler{Handler: cmp.Or(logger, slog.Default()).Handler()})
}

type limitingHandler struct {
	slog.Handler
	limits sync.Map // a *wait.LogLimit for each message
}

func (h *limitingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelError {
		limit, _ := h.limits.LoadOrStore(r.Message, &wait.LogLimit{})
		omitted, ok := limit.(*wait.LogLimit).Allow()
		if !ok {
			return nil
		}
		r.Add(omitted...)
	}
	return h.Handler.Handle(ctx, r)
}
