// Package strategy is for writing the assignor of a Kafka consumer group. An
// [Assignor] receives a [Group], which lists the members and their topics. It
// returns an [Assignment], which says who reads each partition. The group's
// leader runs the assignor in every rebalance.
//
// The simplest way to write an assignor is [Choose]. It takes a function that
// picks the owner of one partition. This function picks the member that has the
// fewest partitions, and keeps the present owner if there is a tie:
//
//	func even() strategy.Assignor {
//		return strategy.Choose("even", func(c strategy.Choice) *strategy.Member {
//			best := cmp.Or(c.Owner, c.Members[0])
//			for _, m := range c.Members {
//				if c.Count(m) < c.Count(best) {
//					best = m
//				}
//			}
//			return best
//		})
//	}
//
// Package [github.com/assignkit/assignkit/strategy/strategytest] tests the
// assignor on about a hundred groups, without a broker:
//
//	func TestEven(t *testing.T) { strategytest.Run(t, even) }
//
// To run the assignor in a Sarama program, list it in the options of package
// [github.com/assignkit/assignkit/consumer/saramawrap]:
//
//	options := saramawrap.Options{Assignors: []strategy.Assignor{even()}}
//
// # Going further
//
//   - To state a condition that every assignment must meet, even if your
//     function fails, use [ChooseWithin] and [ConstraintsFunc].
//   - To read a measured value such as lag, declare it with [WithSignals].
//   - To assign all partitions at once, implement [Assignor]. [Tabulate]
//     numbers the group's members and partitions for you, and [Cooperative]
//     makes the result fit for cooperative groups.
//   - To send data between the members and the leader, or to change a policy
//     while the group runs, implement the optional interfaces that [Assignor]
//     lists.
//   - To choose which assignor takes over after a failure, use [Fallback].
//   - To preview your assignor in assignctl, give it a name with [Register].
//     [Parse] creates an assignor from such a name.
//   - To tell previews what your assignor aims for, so that they can judge its
//     results, use [WithBalance].
//
// The built-in assignors are in the packages under strategies. This package
// does no I/O, and imports no Kafka client.
package strategy
