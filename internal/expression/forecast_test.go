package expression

import "testing"

func TestForecastRefusesOnlyASeriesThatWouldExceedTheBudget(t *testing.T) {
	const budget, each = 500_000_000, 1000
	for name, c := range map[string]struct {
		evaluations int64
		first       int64 // the further steps of the first evaluation
		work        int64 // of each step
		wantDone    int64
	}{
		"just within":              {evaluations: budget / each, work: maxWork, wantDone: budget / each},
		"just beyond":              {evaluations: budget/each + 1, work: 1, wantDone: 1 + forecastAfter/each},
		"beyond, with long bodies": {evaluations: budget, work: 5, wantDone: 1 + forecastAfter/each/5},
		"a costly first alone": {
			evaluations: budget / each / 2, first: MaxSteps, work: maxWork, wantDone: budget / each / 2,
		},
	} {
		e := NewEvaluator(t.Context(), budget)
		e.Expect(func() int64 { return c.evaluations })

		done := int64(0)
		for ; done < c.evaluations && !e.forecast.exceeds(e.left); done++ {
			e.left -= each
			e.forecast.work += each * c.work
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
