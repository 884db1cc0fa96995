package expression

import "testing"

func TestForecastRefusesOnlyASeriesThatWouldExceedTheBudget(t *testing.T) {
	const budget, each = 500_000_000, 1000
	for name, c := range map[string]struct {
		evaluations int64
		first       int64 // the further steps of the first evaluation
		wantDone    int64
	}{
		"just within":          {evaluations: budget / each, wantDone: budget / each},
		"just beyond":          {evaluations: budget/each + 1, wantDone: forecastAfter / each},
		"a costly first alone": {evaluations: budget / each / 4, first: MaxSteps, wantDone: budget / each / 4},
	} {
		e := NewEvaluator(t.Context(), budget)
		e.Expect(func() int64 { return c.evaluations })

		done := int64(0)
		for ; done < c.evaluations && !e.forecast.exceeds(e.left); done++ {
			e.left -= each
			if done == 0 {
				e.left -= c.first
			}
		}
		e.Close()

		if done != c.wantDone {
			t.Errorf("%s: %d evaluations ran, want %d", name, done, c.wantDone)
		}
	}
}
