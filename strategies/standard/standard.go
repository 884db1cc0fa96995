// Package standard registers the built-in assignors, for programs that look up
// assignors by name:
//
//	import _ "github.com/assignkit/assignkit/strategies/standard"
//
// A program that needs only one assignor can import its package instead.
package standard

import (
	_ "github.com/assignkit/assignkit/strategies/load"       // load
	_ "github.com/assignkit/assignkit/strategies/range"      // range, range-even
	_ "github.com/assignkit/assignkit/strategies/roundrobin" // roundrobin
	_ "github.com/assignkit/assignkit/strategies/rules"      // rules
	_ "github.com/assignkit/assignkit/strategies/sticky"     // sticky
)
