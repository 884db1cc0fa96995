package standard_test

import (
	"fmt"

	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// After importing this package, a program can select a strategy by name, for
// example from a flag or a configuration file.
func Example() {
	for _, spec := range []string{"range-even", "sticky?cooperative"} {
		a, err := strategy.Parse(spec)
		if err != nil {
			panic(err)
		}
		fmt.Println(a.Name(), strategy.ProtocolOf(a))
	}
	// Output:
	// range eager
	// cooperative-sticky cooperative
}
