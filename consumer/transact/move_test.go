package transact_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The cluster id changes on open connections, as behind a proxy.
func TestMoveToAnotherClusterEndsRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		a := start(t, config(c, "a"), copying)
		waitCommitted(t, c, 1, 5)
		answer(t, c, kmsg.Metadata, 1<<30, func(r kmsg.Request) kmsg.Response {
			response := r.ResponseKind().(*kmsg.MetadataResponse)
			response.ClusterID = new("standby")
			return response
		})
		time.Sleep(30 * time.Second)
		err := a.Result()
		if !errors.Is(err, consumer.ErrClusterChanged) {
			t.Errorf("Run: %v, want ErrClusterChanged", err)
		}
	})
}
