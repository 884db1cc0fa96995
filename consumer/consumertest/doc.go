// Package consumertest tests how an application handles rebalances, without a
// Kafka installation. It has two independent parts.
//
// [TestCallbacks] checks the application's callbacks against the contract of
// package callbacks, as testing/fstest does for file systems. It stands in for
// the consumer and runs a few hundred sequences of assignments, revocations and
// losses. If the application has an OnPrepare, further sequences call it too.
// TestCallbacks needs no cluster and does not wait for rebalances.
//
//	func TestCallbacks(t *testing.T) {
//		consumertest.TestCallbacks(t, func(*consumertest.Host) consumertest.Subject {
//			app := newApp(t.TempDir())
//			return consumertest.Subject{Callbacks: app.callbacks}
//		})
//	}
//
// A [Cluster] is an in-process Kafka cluster for testing the whole application.
// Its methods simulate events such as a deploy, an expired session or a
// coordinator failure. Each returns once the group has reacted:
//
//	func TestDeploy(t *testing.T) {
//		c := consumertest.NewCluster(t, consumertest.Config{Topics: map[string]int32{"orders": 4}})
//		start(t, c.Prepare(config)) // the application's own consumer.Config
//		other := c.Join(t)          // another member joins the group
//		other.Leave(t)              // and leaves it
//		c.Expire(t)                 // the application's session expires: OnLost
//	}
//
// # Rules of TestCallbacks
//
// Each rule is a subtest:
//
//   - "panics" fails if a callback panics or exits its goroutine.
//   - "returns" fails if a callback misses its deadline, for example by waiting
//     for a record.
//   - "context" fails if a callback ignores a cancelled context.
//   - "errors" fails if a callback fails without cause, for example when a
//     partition comes back.
//   - "gone" fails if a callback keeps state for a revoked, lost or discarded
//     partition.
//   - "stays" fails if a callback changes a partition that is not in Added or
//     Removed.
//   - "outside" fails if a callback uses a partition that the member does not
//     own.
//   - "lost" fails if a callback commits in OnLost, or fails because it cannot.
//   - "commits" fails if a callback commits unhandled records, or moves an
//     offset backwards.
//   - "state" fails if a callback leaves committed records out of the saved
//     state, or saves a lost partition.
//   - "arguments" fails if a callback modifies its arguments.
//
// # Testing OnPrepare
//
// The same rules apply, except that a prepared partition may already have
// state. Let [Subject.State] report that state too, so that the test finds
// leaks. The test detects an OnAssign that works only after OnPrepare. It also
// detects an OnPrepare that commits or ignores an interruption. Finally, it
// detects prepared state that is reused by a later assignment or survives
// OnDiscard.
//
// An OnPrepare is interrupted by ErrAssigned, by ErrCalledOff or by its
// deadline. Calls for different partitions run concurrently with each other and
// with handlers, but not with other callbacks.
//
// The sequences have only one member, so no old owner changes the state between
// OnPrepare and OnAssign. To test that OnAssign catches up, run two members on
// a cluster, as examples/warmup does.
//
// # Simulated logs
//
// For ListOffsets and SetStart in TestCallbacks, a log begins at 0 and ends
// after the last handled record. Any time stands for its end.
package consumertest
