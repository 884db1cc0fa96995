package responses

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestApiVersions(t *testing.T) {
	// A broker rejects an unsupported ApiVersions version with a v0 response.
	tooNew := func(name string, keys ...kmsg.ApiVersionsResponseApiKey) fault {
		return fault{name: name, edit: func(_ *stage, x *exchange) {
			if x.Request.GetVersion() > 2 {
				x.Response = &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code, ApiKeys: keys}
			}
		}}
	}
	table{
		key: kmsg.ApiVersions, atStart: true, running: true, bootstrap: true,
		trigger: func(s *stage) { s.Disconnect() },
		rows: []row{{
			faults: []fault{
				tooNew("version too new",
					kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 2}),
				tooNew("version too new and no other named"),
			},
			java: "asks again with the version named, or 0", franz: "the same", want: flows,
		}, {
			faults: refusals(kerr.UnsupportedVersion, kerr.InvalidRequest, kerr.UnknownServerError, errUnassigned),
			java:   "reconnects after a backoff", franz: "fails the connection",
		}, {
			faults: []fault{
				emptyResponse,
				odd("Fetch left out", func(_ *stage, r *kmsg.ApiVersionsResponse) {
					r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
						return k.ApiKey == kmsg.Fetch.Int16()
					})
				}),
			},
			java: "fails the requests that are not listed", franz: "the same",
		}, {
			faults: []fault{
				odd("keys repeated", func(_ *stage, r *kmsg.ApiVersionsResponse) {
					r.ApiKeys = slices.Concat(r.ApiKeys, r.ApiKeys)
				}),
				odd("unknown key", func(_ *stage, r *kmsg.ApiVersionsResponse) {
					r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: 9999})
				}),
			},
			java: "takes the keys that it knows", franz: "the same", want: flows,
		}},
	}.run(t)
}

func TestMetadata(t *testing.T) {
	type (
		response  = *kmsg.MetadataResponse
		topic     = kmsg.MetadataResponseTopic
		partition = kmsg.MetadataResponseTopicPartition
	)
	isVictim := func(t topic) bool { return t.Topic != nil && *t.Topic == victim.Topic }
	topicCodes := func(codes ...*kerr.Error) []fault {
		return withCodes("topic", func(_ *stage, r response, code int16) {
			if i := slices.IndexFunc(r.Topics, isVictim); i >= 0 {
				r.Topics[i].ErrorCode = code
				r.Topics[i].TopicID = [16]byte{}
				r.Topics[i].Partitions = nil
			}
		}, codes...)
	}
	oddList := func(name string, edit listEdit[partition]) fault {
		return odd(name, func(_ *stage, r response) {
			if i := slices.IndexFunc(r.Topics, isVictim); i >= 0 {
				editVictim(victim.Topic, &r.Topics[i].Partitions, edit)
			}
		})
	}
	table{
		key: kmsg.Metadata, atStart: true, running: true, bootstrap: true,
		// Dropping the connections makes the fetcher request metadata too.
		trigger: func(s *stage) { s.Disconnect() },
		rows: []row{{
			// The consumer treats the topic as deleted, so it may drop the
			// topic's last commit.
			faults: topicCodes(kerr.UnknownTopicOrPartition),
			java:   "drops the topic and asks again", franz: "keeps what it knew and asks again",
			want: isolated, wholeTopic: true, repeats: true,
		}, {
			faults: topicCodes(kerr.LeaderNotAvailable, kerr.UnknownServerError, errUnassigned),
			java:   "drops the topic and asks again", franz: "keeps what it knew and asks again",
			want: isolated, wholeTopic: true,
		}, {
			faults: topicCodes(kerr.TopicAuthorizationFailed, kerr.InvalidTopicException),
			java:   "throws", franz: "reports it and asks again", want: isolated, wholeTopic: true, repeats: true,
		}, {
			faults: one(odd("topic left out", func(_ *stage, r response) {
				r.Topics = slices.DeleteFunc(r.Topics, isVictim)
			})),
			java: "drops the topic", franz: "keeps what it knew", want: isolated, wholeTopic: true, repeats: true,
		}, {
			faults: eachCode(oddList, func(p *partition, code int16) { p.ErrorCode, p.Leader = code, -1 },
				kerr.LeaderNotAvailable, kerr.ListenerNotFound, kerr.KafkaStorageError, errUnassigned),
			java: "waits for a leader", franz: "keeps the old leader and asks again", want: isolated,
		}, {
			faults: eachCode(oddList, func(p *partition, code int16) { p.ErrorCode = code }, kerr.ReplicaNotAvailable),
			java:   "uses the leader", franz: "asks again", want: flows,
		}, {
			faults: []fault{
				oddList("no leader and no error", change(func(p *partition) { p.Leader = -1 })),
				oddList("leader not among the brokers", change(func(p *partition) { p.Leader = 7 })),
				oddList("partition left out", leaveOut),
			},
			java: "waits for a leader", franz: "asks again", want: isolated,
		}, {
			faults: one(oddList("stale leader", change(func(p *partition) {
				p.Leader, p.LeaderEpoch = 1, p.LeaderEpoch-1
			}))),
			onlyRunning: true, java: "ignores an older epoch", franz: "the same, for a while", want: flows,
		}, {
			faults: []fault{
				oddList("no leader epoch", change(func(p *partition) { p.LeaderEpoch = -1 })),
				odd("no topic ids", func(_ *stage, r response) {
					for i := range r.Topics {
						r.Topics[i].TopicID = [16]byte{}
					}
				}),
			},
			java: "fetches without them", franz: "the same", want: flows,
		}, {
			faults: []fault{
				oddList("partitions reversed", func(list []partition, _ int) []partition {
					slices.Reverse(list)
					return list
				}),
				odd("topics and brokers repeated", func(_ *stage, r response) {
					r.Topics, r.Brokers = slices.Concat(r.Topics, r.Topics), slices.Concat(r.Brokers, r.Brokers)
				}),
				odd("unrequested topic", func(_ *stage, r response) {
					other := topic{Topic: new("c"), TopicID: [16]byte{1}, Partitions: []partition{{}}}
					r.Topics = append(r.Topics, other)
				}),
				odd("no controller", func(_ *stage, r response) { r.ControllerID = -1 }),
			},
			java: "takes what it asked for", franz: "the same", want: flows,
		}, {
			faults: one(oddList("partition repeated", repeat)),
			java:   "takes one", franz: "asks again", want: isolated, wholeTopic: true,
		}, {
			// A broker that is starting up returns metadata without brokers or
			// topics.
			faults: []fault{emptyResponse, odd("no brokers", func(_ *stage, r response) { r.Brokers = nil })},
			java:   "ignores the response", franz: "asks again",
		}, {
			faults: refusals(kerr.RebootstrapRequired),
			java:   "returns to the bootstrap addresses (KIP-1102)", franz: "the same, if it has a callback for it",
		}},
	}.run(t)
}
