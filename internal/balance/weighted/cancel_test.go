package weighted

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"testing"
)

// ending is a context that is cancelled after a set number of Err calls.
type ending struct {
	context.Context
	looks, after int
}

func (e *ending) Err() error {
	e.looks++
	if e.looks > e.after {
		return context.Canceled
	}
	return nil
}

// Solve returns the context's error as soon as it sees it. A context that is
// never cancelled does not affect the result.
func TestCancel(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	limited := shaped(r, "half", "zipf", 600, 30)
	limited.Limit = 20
	for name, p := range map[string]*Problem{
		"equal": shaped(r, "equal", "lognormal", 1000, 100), "half": shaped(r, "half", "lognormal", 1000, 100),
		"single": shaped(r, "single", "uniform", 1000, 100), "limited": limited,
	} {
		for _, o := range []Options{{}, {Strict: true, Budget: -1}} {
			want := mustSolve(t, p, o)
			all := &ending{Context: t.Context(), after: 1 << 40}
			if got, err := Solve(all, p, o); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: with a context that never ends, loads = %v, error = %v, want the usual result, with %v",
					name, got.Loads, err, want.Loads)
			}
			if all.looks < 100 {
				t.Errorf("%s: checks of the context = %d, want at least 100", name, all.looks)
			}
			for after := 0; after < all.looks; after += 1 + all.looks/50 {
				e := &ending{Context: t.Context(), after: after}
				if _, err := Solve(e, p, o); !errors.Is(err, context.Canceled) || e.looks > after+2 {
					t.Errorf("%s: error = %v after %d checks, want context.Canceled after at most %d",
						name, err, e.looks, after+2)
				}
			}
		}
	}
}
