package simulate

import "github.com/assignkit/assignkit/simulation"

// recommend advises the default strategy, if it has beaten a real group's own.
func (r *runner) recommend(results []*simulation.Result) error {
	if r.advise == nil || len(results) != 2 {
		return nil
	}

	own, alternative := results[0], results[1]
	if own.Strategy == defaultStrategy { // as in JSON
		own, alternative = alternative, own
	}

	better, err := beats(alternative, own)
	if better {
		r.advice = r.advise(defaultStrategy)
	}
	return err
}
