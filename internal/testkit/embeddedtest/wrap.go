package embeddedtest

import (
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// TB wraps a test for consumertest.NewCluster. If the test runs on virtual
// time, that cluster then uses the in-memory network.
type TB struct{ testing.TB }

// ClusterOptions returns the options that select the test's network.
func (t TB) ClusterOptions() embedded.Options { return OnNetwork(t.TB, embedded.Options{}) }
