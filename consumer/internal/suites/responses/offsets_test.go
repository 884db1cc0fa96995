package responses

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A listEdit changes a topic's list of partitions in a response. The [victim]
// partition is at index i.
type listEdit[P any] func(list []P, i int) []P

// editVictim applies an edit to a topic's list of partitions, if the list
// contains the [victim] partition.
func editVictim[P any](topic string, list *[]P, edit listEdit[P]) {
	i := slices.IndexFunc(*list, func(p P) bool {
		return reflect.ValueOf(p).FieldByName("Partition").Int() == int64(victim.Partition)
	})
	if topic == victim.Topic && i >= 0 {
		*list = edit(*list, i)
	}
}

func leaveOut[P any](list []P, i int) []P { return slices.Delete(list, i, i+1) }
func repeat[P any](list []P, i int) []P   { return append(list, list[i]) }

// change returns an edit that applies f to the [victim] partition only.
func change[P any](f func(*P)) listEdit[P] {
	return func(list []P, i int) []P {
		f(&list[i])
		return list
	}
}

// addChanged returns an edit that appends a modified copy of the [victim]
// partition.
func addChanged[P any](f func(*P)) listEdit[P] {
	return func(list []P, i int) []P { return change(f)(repeat(list, i), len(list)) }
}

// eachCode returns one fault per error code. Each fault sets its code on the
// [victim] partition.
func eachCode[P any](odd func(string, listEdit[P]) fault, set func(*P, int16), codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, odd("partition "+code.Message, change(func(p *P) { set(p, code.Code) })))
	}
	return list
}

// emptyResponse is a fault that returns a response without topics or an error
// code.
var emptyResponse = fault{name: "empty", edit: func(_ *stage, x *exchange) { x.Response = x.Request.ResponseKind() }}

// leaderCodes lists the errors that a broker returns when it temporarily cannot
// serve a partition.
var leaderCodes = []*kerr.Error{
	kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.KafkaStorageError, kerr.OffsetNotAvailable,
	kerr.LeaderNotAvailable, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.UnknownTopicOrPartition,
	kerr.RequestTimedOut,
}

func TestListOffsets(t *testing.T) {
	type partition = kmsg.ListOffsetsResponseTopicPartition
	oddList := func(name string, edit listEdit[partition]) fault {
		return odd(name, func(_ *stage, r *kmsg.ListOffsetsResponse) {
			for i := range r.Topics {
				editVictim(r.Topics[i].Topic, &r.Topics[i].Partitions, edit)
			}
		})
	}
	codes := func(codes ...*kerr.Error) []fault {
		return eachCode(oddList, func(p *partition, code int16) { p.ErrorCode, p.Offset = code, -1 }, codes...)
	}
	table{
		key: kmsg.ListOffsets, atStart: true,
		prepare: func(s *stage) { // move the log start, to catch a consumer that assumes offset 0
			s.first = 2
			for _, p := range partitions {
				s.must(s.cluster.DeleteRecords(p.Topic, p.Partition, s.first))
			}
		},
		rows: []row{{
			faults: codes(leaderCodes...),
			java:   "refreshes metadata and retries", franz: "the same", want: isolated,
		}, {
			faults: codes(kerr.UnknownServerError, kerr.UnsupportedVersion, errUnassigned),
			java:   "warns and retries", franz: "reports it and retries", want: isolated,
		}, {
			faults: codes(kerr.TopicAuthorizationFailed),
			java:   "throws", franz: "reports it and retries", want: isolated,
		}, {
			faults: codes(kerr.UnsupportedForMessageFormat),
			java:   "takes it as no offset", franz: "reports it and retries", want: isolated,
		}, {
			faults: one(oddList("no offset and no error", change(func(p *partition) { p.Offset = -1 }))),
			java:   "asks again", franz: "reports it and asks again", want: isolated,
		}, {
			faults: one(oddList("partition left out", leaveOut)),
			java:   "asks again", franz: "takes it as an unknown partition", want: isolated,
		}, {
			faults: []fault{
				oddList("partition repeated", repeat),
				oddList("unrequested partition", addChanged(func(p *partition) { p.Partition, p.Offset = 7, 4 })),
			},
			java: "takes what it asked for", franz: "the same", want: flows,
		}, {
			faults: one(emptyResponse), java: "asks again", franz: "the same",
		}},
	}.run(t)
}

// Before Fetch v12, a consumer validates its position after a leader change.
func TestOffsetForLeaderEpoch(t *testing.T) {
	type partition = kmsg.OffsetForLeaderEpochResponseTopicPartition
	oddList := func(name string, edit listEdit[partition]) fault {
		return odd(name, func(_ *stage, r *kmsg.OffsetForLeaderEpochResponse) {
			for i := range r.Topics {
				editVictim(r.Topics[i].Topic, &r.Topics[i].Partitions, edit)
			}
		})
	}
	codes := func(codes ...*kerr.Error) []fault {
		set := func(p *partition, code int16) {
			p.ErrorCode = code
			p.LeaderEpoch = -1
			p.EndOffset = -1
		}
		return eachCode(oddList, set, codes...)
	}
	table{
		key: kmsg.OffsetForLeaderEpoch, cluster: oldKafka(), running: true,
		trigger: func(s *stage) {
			// Unlike Kafka, kfake knows where a leader epoch ends only after a
			// record is produced in the next epoch.
			written := make(chan struct{})
			defer close(written)
			s.cluster.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				s.cluster.SleepControl(func() { <-written })
				return nil, nil, false
			})
			s.must(s.cluster.MoveTopicPartition(victim.Topic, victim.Partition, 1))
			s.produce()
			time.Sleep(time.Millisecond)
		},
		rows: []row{{
			faults: codes(leaderCodes...),
			java:   "refreshes metadata and retries", franz: "the same", want: isolated,
		}, {
			faults: codes(kerr.UnknownServerError, errUnassigned),
			java:   "warns and retries", franz: "reports it and retries", want: isolated,
		}, {
			faults: codes(kerr.TopicAuthorizationFailed),
			java:   "throws", franz: "reports it and retries", want: isolated,
		}, {
			faults: []fault{oddList("partition left out", leaveOut), emptyResponse},
			java:   "asks again", franz: "takes it as an unknown partition", want: isolated,
		}, {
			faults: []fault{
				oddList("partition repeated", repeat),
				oddList("unrequested partition", addChanged(func(p *partition) { p.Partition, p.EndOffset = 7, 0 })),
				oddList("epoch ends after the position", change(func(p *partition) { p.EndOffset += 1000 })),
			},
			java: "keeps its position", franz: "the same", want: flows,
		}, {
			faults: one(oddList("epoch unknown", change(func(p *partition) { p.LeaderEpoch, p.EndOffset = -1, -1 }))),
			java:   "resets by its policy", franz: "the same", want: flows, repeats: true, resets: true,
		}},
	}.run(t)
}
