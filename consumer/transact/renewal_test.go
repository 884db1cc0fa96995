package transact_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// deniedFetch responds to OffsetFetch as Kafka does without the topic's ACL.
func deniedFetch(r kmsg.Request) kmsg.Response {
	resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
	code := kerr.TopicAuthorizationFailed.Code
	resp.Topics = []kmsg.OffsetFetchResponseTopic{{
		Topic: in, Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: -1, ErrorCode: code}},
	}}
	for _, g := range r.(*kmsg.OffsetFetchRequest).Groups {
		topics := []kmsg.OffsetFetchResponseGroupTopic{{
			Topic: in, TopicID: g.Topics[0].TopicID,
			Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: code}},
		}}
		resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: topics})
	}
	return resp
}

func TestDeniedRenewalDoesNotFailRun(t *testing.T) {
	for name, responses := range map[string]map[kmsg.Key]func(kmsg.Request) kmsg.Response{
		"topic": {
			kmsg.TxnOffsetCommit: offsetCommit(kerr.TopicAuthorizationFailed),
			kmsg.OffsetFetch:     deniedFetch,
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
				answer(c, key, 1<<30, with)
			}
			a.Stop() // a revocation renews
			if err := a.Result(); err != nil {
				t.Errorf("Run = %v, want nil", err)
			}
		})
	}
}
