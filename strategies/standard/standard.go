// Package standard registers the built-in assignors, for programs that look up
// assignors by name:
//
//	import _ "github.com/assignkit/assignkit/strategies/standard"
//
// A program that needs only one assignor can import its package instead.
package standard

import (
	_ "github.com/assignkit/assignkit/strategies/load"       // registers "load"
	_ "github.com/assignkit/assignkit/strategies/range"      // registers "range" and "range-even"
	_ "github.com/assignkit/assignkit/strategies/roundrobin" // registers "roundrobin"
	_ "github.com/assignkit/assignkit/strategies/rules"      // registers "rules"
	_ "github.com/assignkit/assignkit/strategies/sticky"     // registers "sticky"
)
