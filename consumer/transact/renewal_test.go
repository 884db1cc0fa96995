package transact_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestDeniedRenewalDoesNotFailRun(t *testing.T) {
	for name, responses := range map[string]map[kmsg.Key]func(kmsg.Request) kmsg.Response{
		"topic": {
			kmsg.TxnOffsetCommit: offsetCommit(kerr.TopicAuthorizationFailed),
		},
		"transactional id": {
			kmsg.TxnOffsetCommit: offsetCommit(kerr.TransactionalIDAuthorizationFailed),
			kmsg.InitProducerID:  initProducer(kerr.TransactionalIDAuthorizationFailed),
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 10)
			a := start(t, config(c, "a"), copying)
			waitCommitted(t, c, 1, 10)
			for key, with := range responses {
				answer(t, c, key, 1<<30, with)
			}
			// A check of the renewal's outcome would be denied too.
			embeddedtest.Forbid(t, c.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}})
			a.Stop() // a revocation renews
			if err := a.Result(); err != nil {
				t.Errorf("Run = %v, want nil", err)
			}
		})
	}
}
