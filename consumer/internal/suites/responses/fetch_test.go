package responses

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/consumer"
)

type (
	fetchTopic     = kmsg.FetchResponseTopic
	fetchPartition = kmsg.FetchResponseTopicPartition
)

// oddVictim returns a fault that changes the [victim] partition in a fetch
// response.
func oddVictim(name string, change func(*stage, *fetchPartition)) fault {
	return oddFetchTopic(name, func(s *stage, t *fetchTopic, i int) { change(s, &t.Partitions[i]) })
}

// oddFetchTopic is like oddVictim, but the callback receives the whole topic
// and the index of the [victim] partition.
func oddFetchTopic(name string, change func(*stage, *fetchTopic, int)) fault {
	return odd(name, func(s *stage, r *kmsg.FetchResponse) {
		for i := range r.Topics {
			t := &r.Topics[i]
			j := slices.IndexFunc(t.Partitions, func(p fetchPartition) bool { return p.Partition == victim.Partition })
			if j >= 0 && (t.Topic == victim.Topic || t.TopicID == s.victimID) {
				change(s, t, j)
			}
		}
	})
}

// oddBatches returns a fault that changes the [victim] partition's records in
// each response that has any.
func oddBatches(name string, change func([]byte) []byte) fault {
	return oddVictim(name, func(_ *stage, p *fetchPartition) {
		if len(p.RecordBatches) > 0 {
			p.RecordBatches = change(p.RecordBatches)
		}
	})
}

// once is like oddBatches, but changes only the first response with records for
// the [victim] partition.
func once(name string, change func([]byte) []byte) fault {
	return oddVictim(name, func(s *stage, p *fetchPartition) {
		if len(p.RecordBatches) > 0 && !s.damaged.Swap(true) {
			p.RecordBatches = change(p.RecordBatches)
		}
	})
}

func firstBatch(b []byte) []byte { return b[:12+binary.BigEndian.Uint32(b[8:])] }

func flipBit(b []byte) []byte {
	b[len(firstBatch(b))-2] ^= 1
	return b
}

// hint returns a fault that responds with NOT_LEADER_OR_FOLLOWER and a leader
// hint for the [victim] partition.
func hint(name string, leader, epochsAhead int32) fault {
	return oddVictim(name, func(s *stage, p *fetchPartition) {
		p.ErrorCode, p.RecordBatches = kerr.NotLeaderForPartition.Code, nil
		p.CurrentLeader.LeaderID = leader
		p.CurrentLeader.LeaderEpoch = s.cluster.PartitionInfo(victim.Topic, victim.Partition).Epoch + epochsAhead
	})
}

func fetchErrorRows() []row {
	return []row{{
		faults: victimCodes(kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.KafkaStorageError,
			kerr.OffsetNotAvailable, kerr.UnknownTopicOrPartition, kerr.InconsistentTopicID),
		java: "refreshes metadata and retries", franz: "the same, after a backoff", want: isolated,
	}, {
		faults: victimCodes(kerr.UnknownTopicID),
		java:   "refreshes metadata and retries", franz: "the same; reports it after five", want: isolated,
	}, {
		faults: victimCodes(kerr.FencedLeaderEpoch),
		java:   "refreshes metadata and retries", franz: "validates its position", want: isolated,
	}, {
		faults: victimCodes(kerr.UnknownLeaderEpoch),
		java:   "retries", franz: "retries", want: isolated,
	}, {
		faults: victimCodes(kerr.UnknownServerError),
		java:   "warns and retries", franz: "reports it and retries", want: isolated,
	}, {
		faults: victimCodes(kerr.LeaderNotAvailable, kerr.RequestTimedOut),
		java:   "throws", franz: "retries", want: isolated,
	}, {
		faults: victimCodes(kerr.UnsupportedCompressionType, kerr.UnsupportedVersion, errUnassigned),
		java:   "throws", franz: "reports it and retries", want: isolated,
	}, {
		faults: victimCodes(kerr.TopicAuthorizationFailed),
		java:   "throws", franz: "reports it and retries", want: isolated,
		check: func(s *stage) {
			want := consumer.ReadTrouble{Partition: victim, Err: consumer.ErrTopicUnauthorized}
			if got := events[consumer.ReadTrouble](s); !slices.Contains(got, want) {
				s.T.Errorf("got %v, want %v", got, want)
			}
		},
	}, {
		faults: victimCodes(kerr.CorruptMessage), times: 1, java: "throws", franz: "retries", want: flows,
	}, {
		faults: victimCodes(kerr.CorruptMessage),
		java:   "throws", franz: "retries", want: fatal, says: "reading " + name(victim),
	}, {
		// The broker rejects an offset that is in the log, as a lagging replica
		// may.
		faults: victimCodes(kerr.OffsetOutOfRange), times: 1,
		java: "resets, unless a follower said it", franz: "looks up the log's bounds", want: flows,
	}, {
		faults: refusals(kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError),
		java:   "starts a new session", franz: "the same, or goes on without sessions",
	}, {
		faults: refusals(kerr.UnknownServerError, kerr.UnknownTopicID, kerr.UnsupportedVersion, errUnassigned),
		java:   "starts a new session", franz: "the same",
	}, {
		faults: []fault{
			sessionError("session evicted", kerr.FetchSessionIDNotFound),
			sessionError("session out of step", kerr.InvalidFetchSessionEpoch),
			sessionError("session has other topic ids", kerr.FetchSessionTopicIDError),
		},
		java: "sends a full request", franz: "the same", want: flows,
	}}
}

// sessionError returns a fault that refuses every incremental request.
func sessionError(name string, code *kerr.Error) fault {
	return fault{name: name, edit: func(s *stage, x *exchange) {
		if x.Request.(*kmsg.FetchRequest).SessionEpoch > 0 {
			refusals(code)[0].edit(s, x)
		}
	}}
}

// oddRequest returns a fault that changes a fetch request before the broker
// receives it.
func oddRequest(name string, change func(*kmsg.FetchRequest)) fault {
	return fault{name: name, edit: func(_ *stage, x *exchange) { change(x.Request.(*kmsg.FetchRequest)) }}
}

func fetchOddRows() []row {
	return []row{{
		faults: one(oddRequest("no session granted", func(r *kmsg.FetchRequest) {
			if r.SessionEpoch == 0 {
				r.SessionID, r.SessionEpoch = 0, -1
			}
		})),
		java: "goes on with full requests", franz: "the same", want: flows,
	}, {
		faults: one(oddRequest("early", func(r *kmsg.FetchRequest) { r.MaxWaitMillis = 0 })),
		java:   "fetches again at once", franz: "the same", want: flows,
	}, {
		faults: one(emptyResponse),
		java:   "starts a new session", franz: "fetches again",
	}, {
		faults: one(odd("throttled and empty", func(_ *stage, r *kmsg.FetchResponse) {
			r.Topics, r.ThrottleMillis = nil, 300
		})),
		times: 20, java: "waits for the throttle time", franz: "the same", want: flows,
		check: func(s *stage) {
			if got := events[consumer.ReadTrouble](s); len(got) > 0 {
				s.T.Errorf("throttling was reported as an error: %v", got)
			}
			if got := events[consumer.Throttled](s); len(got) == 0 || got[0].For != 300*time.Millisecond {
				s.T.Errorf("Throttled events: %v", got)
			}
		},
	}, {
		faults: one(odd("throttled with records", func(_ *stage, r *kmsg.FetchResponse) { r.ThrottleMillis = 300 })),
		java:   "takes the records and waits", franz: "the same", want: flows,
	}, {
		// Test this only at the start, because an incremental response may omit
		// a partition that has no new records.
		faults: one(oddFetchTopic("partition left out", func(_ *stage, t *fetchTopic, i int) {
			t.Partitions = slices.Delete(t.Partitions, i, i+1)
		})),
		onlyAtStart: true, java: "drops a full response", franz: "takes the others", want: isolated,
	}, {
		faults: one(oddFetchTopic("partition repeated", func(_ *stage, t *fetchTopic, i int) {
			t.Partitions = append(t.Partitions, t.Partitions[i])
		})),
		java: "takes one", franz: "takes the first", want: flows,
	}, {
		faults: []fault{
			odd("topics repeated", func(_ *stage, r *kmsg.FetchResponse) {
				r.Topics = slices.Concat(r.Topics, r.Topics)
			}),
			odd("order reversed", func(_ *stage, r *kmsg.FetchResponse) {
				slices.Reverse(r.Topics)
				for _, t := range r.Topics {
					slices.Reverse(t.Partitions)
				}
			}),
		},
		java: "takes each partition once", franz: "the same", want: flows,
	}, {
		faults: []fault{
			oddFetchTopic("unrequested partitions", func(_ *stage, t *fetchTopic, i int) {
				high, negative := t.Partitions[i], t.Partitions[i]
				high.Partition, negative.Partition = 7, -1
				t.Partitions = append(t.Partitions, high, negative)
			}),
			odd("unrequested topic", func(_ *stage, r *kmsg.FetchResponse) {
				if len(r.Topics) > 0 {
					other := fetchTopic{Topic: "c", TopicID: [16]byte{1}, Partitions: r.Topics[0].Partitions}
					r.Topics = append(r.Topics, other)
				}
			}),
		},
		java: "drops the response", franz: "warns and takes the others", want: flows,
	}, {
		faults: one(oddVictim("records withheld", func(_ *stage, p *fetchPartition) { p.RecordBatches = nil })),
		java:   "fetches again at once", franz: "the same", want: isolated,
	}, {
		faults: one(oddVictim("watermarks unknown", func(_ *stage, p *fetchPartition) {
			p.LastStableOffset, p.LogStartOffset = -1, -1
		})),
		java: "ignores them", franz: "passes them on", want: flows,
	}, {
		faults: []fault{
			hint("leader hint to the same broker", 0, 0), hint("leader hint to a broker that does not lead", 1, 0),
			hint("leader hint to an unknown broker", 7, 0), hint("leader hint with an old epoch", 1, -1),
		},
		java: "follows a newer epoch only; refreshes metadata", franz: "follows it; refreshes metadata", want: isolated,
	}, {
		faults: []fault{preferred("preferred replica unknown", 7), preferred("preferred replica refuses", 1)},
		java:   "returns to the leader", franz: "the same", want: isolated,
		prepare: func(s *stage) { s.config.Rack = "r" },
	}}
}

// preferred returns a fault in which the leader names a preferred read replica
// for the [victim] partition.
func preferred(name string, replica int32) fault {
	return oddVictim(name, func(_ *stage, p *fetchPartition) {
		if p.ErrorCode == 0 {
			p.PreferredReadReplica, p.RecordBatches = replica, nil
		}
	})
}

func batchRows() []row {
	return []row{{
		faults: []fault{
			oddBatches("last batch cut off", func(b []byte) []byte {
				return slices.Concat(b, b[:len(firstBatch(b))-1])
			}),
			oddBatches("last header cut off", func(b []byte) []byte { return slices.Concat(b, b[:7]) }),
			oddBatches("one batch at a time", firstBatch),
		},
		java: "takes the whole batches", franz: "the same", want: flows,
	}, {
		faults: one(oddBatches("batches repeated", func(b []byte) []byte { return slices.Concat(b, b) })),
		java:   "skips offsets before its position", franz: "the same", want: flows,
	}, {
		faults: one(oddBatches("only batch cut off", func(b []byte) []byte { return b[:len(firstBatch(b))-1] })),
		java:   "throws", franz: "fetches again", want: isolated,
	}, {
		faults: []fault{
			once("wrong checksum once", flipBit),
			once("unknown magic once", func(b []byte) []byte { b[16] = 9; return b }),
			once("negative batch length once", func(b []byte) []byte { b[8] = 0xff; return b }),
		},
		java: "throws", franz: "reports it and fetches again", want: flows,
	}, {
		faults: one(oddBatches("wrong checksum", flipBit)),
		java:   "throws", franz: "reports it and fetches again", want: fatal, says: "reading " + name(victim),
	}}
}

func TestFetch(t *testing.T) {
	table{
		key: kmsg.Fetch, atStart: true, running: true,
		rows: slices.Concat(fetchErrorRows(), fetchOddRows(), batchRows()),
	}.run(t)
}

// oldKafka returns options that simulate Kafka 2.4. Its fetch responses
// identify topics by name and have no diverging epoch.
func oldKafka() []kfake.Opt { return []kfake.Opt{kfake.MaxVersions(kversion.V2_4_0())} }

func TestFetchFromOldBrokers(t *testing.T) {
	table{
		key: kmsg.Fetch, cluster: oldKafka(), running: true, rows: slices.Concat(fetchErrorRows(), fetchOddRows()),
	}.run(t)
}
