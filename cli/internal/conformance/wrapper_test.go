//go:build e2e

package conformance

import (
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// passThrough is the least wrapper that the manual allows.
type passThrough struct{ strategy.Assignor }

func (w passThrough) Unwrap() strategy.Assignor { return w.Assignor }

var wrappedSpecs sync.Map // by the cell's directory

func init() {
	strategy.Register("wrapped", strategy.Definition{
		Argument: "KEY",
		New: func(s strategy.Spec) (strategy.Assignor, error) {
			spec, _ := wrappedSpecs.Load(s.Argument)
			a, err := strategy.Parse(spec.(string))
			return passThrough{a}, err
		},
	})
}

// wrap returns the specification that the cell's host gets.
func (c *cell) wrap(spec string) string {
	if !c.wraps {
		return spec
	}
	wrappedSpecs.Store(c.dir, spec)
	return "wrapped:" + c.dir
}
