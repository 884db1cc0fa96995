package saramawrap

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/assignkit/assignkit/internal/loglimit"
)

// limitErrors returns a logger that limits the repeats of each error message.
// The loop around Consume repeats a failing OnAssign many times a second.
func limitErrors(logger *slog.Logger) *slog.Logger {
	return slog.New(&limitingHandler{Handler: cmp.Or(logger, slog.Default()).Handler()})
}

type limitingHandler struct {
	slog.Handler
	limits loglimit.ByKey
}

func (h *limitingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelError {
		omitted, ok := h.limits.Allow(r.Message)
		if !ok {
			return nil
		}
		r.Add(omitted...)
	}
	return h.Handler.Handle(ctx, r)
}
