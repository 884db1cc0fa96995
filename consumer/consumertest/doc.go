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
// [TestCallbacks] lists the rules that callbacks must follow.
package consumertest
