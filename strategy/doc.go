// Package strategy is for writing the assignor of a Kafka consumer group. An
// [Assignor] turns a [Group] of members and topics into an [Assignment].
//
// [Choose] makes one from a function that picks each partition's owner:
//
//	func even() strategy.Assignor {
//		return strategy.Choose("even", func(c strategy.Choice) *strategy.Member {
//			best := cmp.Or(c.Owner, c.Members[0]) // a tie moves nothing
//			for _, m := range c.Members {
//				if c.Count(m) < c.Count(best) {
//					best = m
//				}
//			}
//			return best
//		})
//	}
//
// One line tests it on about a hundred groups; see
// [github.com/assignkit/assignkit/strategy/strategytest]:
//
//	func TestEven(t *testing.T) { strategytest.Run(t, even) }
//
// To run it, list it in the Assignors of saramawrap.Options or consumer.Config.
//
// # Going further
//
//   - Say what must never happen: [ChooseWithin], [ConstraintsFunc].
//   - Read lag, or be judged in previews: [WithSignals], [WithBalance].
//   - Assign the whole group at once: [Assignor], [Tabulate], [Cooperative].
//   - Send user data, or apply edits: the interfaces that [Assignor] lists.
//   - Choose what assigns after a failure: [Fallback].
//   - Give it a name for assignctl: [Register], [Parse].
//
// The built-in assignors are in the packages under strategies. This package
// does no I/O, and imports no Kafka client.
package strategy
