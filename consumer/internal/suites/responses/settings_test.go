package responses

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The consumer package tests Consumer.Interceptors, and that ReadCommitted
// hides aborted records.

// sentOf returns the requests of type R that were sent since the given time. It
// fails the test if there are none.
func sentOf[R kmsg.Request](s *stage, since time.Time) (list []R, times []time.Time) {
	s.T.Helper()
	for _, r := range s.Sent(since) {
		if req, ok := r.Request.(R); ok {
			list, times = append(list, req), append(times, r.At)
		}
	}
	if len(list) == 0 {
		s.T.Fatalf("no %T was sent", *new(R))
	}
	return list, times
}

// gaps returns the times between consecutive events.
func gaps(times []time.Time) []time.Duration {
	var list []time.Duration
	for i := 1; i < len(times); i++ {
		list = append(list, times[i].Sub(times[i-1]))
	}
	return list
}

// checkGaps checks that the last three intervals between the times are within
// 25% of want. The tolerance allows for jitter.
func (s *stage) checkGaps(what string, times []time.Time, want time.Duration) {
	s.T.Helper()
	got := gaps(times)
	off := func(d time.Duration) bool { return (d - want).Abs() > want/4 }
	if len(got) < 3 || slices.ContainsFunc(got[len(got)-3:], off) {
		s.T.Errorf("%s: gaps of %v, want %v", what, got[max(0, len(got)-10):], want)
	}
}

// read starts the consumer, and has it read a backlog and then new records.
func (s *stage) read() {
	s.T.Helper()
	s.start()
	s.await(s.caughtUp)
	s.produceFor(10 * time.Second)
	s.await(s.caughtUp)
}

// setting runs a subtest on virtual time. The subtest gets a cluster and a
// configuration, and must start the consumer itself.
func setting(t *testing.T, name string, f func(*testing.T, *stage, *sarama.Config)) {
	bubble(t, name, func(t *testing.T) {
		s := newStage(t)
		f(t, s, s.config.Sarama)
	})
}

var always time.Time

func TestClientSettings(t *testing.T) {
	setting(t, "ClientID", func(t *testing.T, s *stage, c *sarama.Config) {
		c.ClientID = "billing"
		s.read()
		for _, r := range s.Sent(always) {
			if r.ClientID != c.ClientID {
				t.Fatalf("%s has client id %q", kmsg.NameForKey(r.Key()), r.ClientID)
			}
		}
	})
	setting(t, "RackID", func(t *testing.T, s *stage, c *sarama.Config) {
		c.RackID = "north"
		s.read()
		fetches, _ := sentOf[*kmsg.FetchRequest](s, always)
		for _, r := range fetches {
			if r.Rack != c.RackID {
				t.Fatalf("a fetch has rack %q", r.Rack)
			}
		}
	})
	for version, most := range map[sarama.KafkaVersion]*kversion.Versions{
		sarama.V2_4_0_0: kversion.V2_4_0(), sarama.V2_7_0_0: kversion.V2_7_0(), sarama.V3_0_0_0: kversion.V3_0_0(),
		sarama.V3_5_0_0: kversion.V3_5_0(), sarama.V3_9_0_0: kversion.V3_9_0(),
	} {
		setting(t, "Version "+version.String(), func(t *testing.T, s *stage, c *sarama.Config) {
			c.Version = version
			s.read()
			s.must(s.Close())
			newest := map[int16]int16{}
			for _, r := range s.Sent(always) {
				newest[r.Key()] = max(newest[r.Key()], r.GetVersion())
			}
			// Metadata requests always use the newest version, in order to get
			// topic ids.
			delete(newest, kmsg.Metadata.Int16())
			delete(newest, kmsg.ApiVersions.Int16())
			for key, got := range newest {
				if want, _ := most.LookupMaxKeyVersion(key); got > want {
					t.Errorf("%s v%d was sent; Kafka %v has v%d", kmsg.NameForKey(key), got, version, want)
				}
			}
		})
	}
	setting(t, "Version unset", func(t *testing.T, s *stage, _ *sarama.Config) {
		s.read()
		if fetches, _ := sentOf[*kmsg.FetchRequest](s, always); fetches[0].Version < 16 {
			t.Errorf("Fetch v%d has no leader hints with addresses", fetches[0].Version)
		}
	})
	setting(t, "MetricRegistry", func(t *testing.T, s *stage, c *sarama.Config) {
		s.read()
		s.Disconnect() // closing a connection must not unregister the metrics
		s.produceFor(10 * time.Second)
		s.await(s.caughtUp)
		for _, name := range []string{
			"incoming-byte-rate", "outgoing-byte-rate", "request-rate", "response-rate", "request-size",
			"response-size", "request-latency-in-ms", "consumer-fetch-rate", "consumer-fetch-rate-for-topic-a",
			"consumer-fetch-rate-for-topic-b", "consumer-fetch-response-size", "protocol-requests-rate-12",
			"consumer-fetch-rate-for-broker-0", "consumer-fetch-rate-for-broker-1",
		} {
			if count(c.MetricRegistry, name) == 0 {
				t.Errorf("%s has counted nothing", name)
			}
		}
		fetches, _ := sentOf[*kmsg.FetchRequest](s, always)
		for _, name := range []string{"protocol-requests-rate-1", "consumer-fetch-rate"} {
			// Allow for a few fetches that were in flight or were interrupted.
			if got, want := count(c.MetricRegistry, name), int64(len(fetches)); got < want-6 || got > want+6 {
				t.Errorf("%s has counted %d of %d fetches", name, got, want)
			}
		}
	})
	setting(t, "MetricRegistry batch size", func(t *testing.T, s *stage, c *sarama.Config) {
		s.start()
		s.await(s.caughtUp)
		// Each partition's five batches of one record arrive in one response.
		sizes, ok := c.MetricRegistry.Get("consumer-batch-size").(metrics.Histogram)
		if !ok {
			t.Fatal("consumer-batch-size is not a histogram")
		}
		if sizes.Max() != 5 || sizes.Sum() != int64(5*len(partitions)) {
			t.Errorf("consumer-batch-size has the values %v", sizes.Sample().Values())
		}
	})
	for _, syncFailures := range []int64{0, 1} {
		name := fmt.Sprintf("MetricRegistry with %d failed syncs", syncFailures)
		setting(t, name, func(t *testing.T, s *stage, c *sarama.Config) {
			for range syncFailures {
				embeddedtest.Control(t, s.cluster, kmsg.SyncGroup, func(r kmsg.Request) (kmsg.Response, error, bool) {
					response := r.ResponseKind().(*kmsg.SyncGroupResponse)
					response.ErrorCode = kerr.RebalanceInProgress.Code
					return response, nil, true
				})
			}
			s.read()
			// As in Sarama, MEMBER_ID_REQUIRED counts as a failed join.
			for name, want := range map[string]int64{
				"join-total": 2 + syncFailures, "join-failed": 1,
				"sync-total": 1 + syncFailures, "sync-failed": syncFailures,
			} {
				name = "consumer-group-" + name + "-" + group
				if counter, ok := c.MetricRegistry.Get(name).(metrics.Counter); !ok {
					t.Errorf("%s is not a counter", name)
				} else if counter.Count() != want {
					t.Errorf("%s is %d, want %d", name, counter.Count(), want)
				}
			}
		})
	}
}

func count(r metrics.Registry, name string) int64 {
	if m, ok := r.Get(name).(interface{ Count() int64 }); ok {
		return m.Count()
	}
	return 0
}

func TestFetchSettings(t *testing.T) {
	// each runs the consumer and checks every fetch request that it sent.
	each := func(s *stage, check func(*kmsg.FetchRequest) bool) {
		s.T.Helper()
		s.read()
		fetches, _ := sentOf[*kmsg.FetchRequest](s, always)
		if i := slices.IndexFunc(fetches, func(r *kmsg.FetchRequest) bool { return !check(r) }); i >= 0 {
			s.T.Errorf("sent %+v", fetches[i])
		}
	}
	setting(t, "Fetch.Default", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Fetch.Default = 100 // about one batch
		each(s, func(r *kmsg.FetchRequest) bool {
			return !slices.ContainsFunc(r.Topics, func(t kmsg.FetchRequestTopic) bool {
				return slices.ContainsFunc(t.Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
					return p.PartitionMaxBytes != 100
				})
			})
		})
	})
	setting(t, "Fetch.MaxBytes", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Fetch.MaxBytes = 100
		each(s, func(r *kmsg.FetchRequest) bool { return r.MaxBytes == 100 })
	})
	setting(t, "IsolationLevel", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.IsolationLevel = sarama.ReadCommitted
		each(s, func(r *kmsg.FetchRequest) bool { return r.IsolationLevel == 1 })
		if lists, _ := sentOf[*kmsg.ListOffsetsRequest](s, always); lists[0].IsolationLevel != 1 {
			s.T.Errorf("sent %+v", lists[0])
		}
	})
	setting(t, "Fetch.Min and MaxWaitTime", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Fetch.Min, c.Consumer.MaxWaitTime = 10_000, 7*time.Second
		s.read()
		time.Sleep(time.Minute)
		began := time.Now()
		s.produceFor(time.Minute) // too few bytes to reach Fetch.Min, so each fetch waits for MaxWaitTime
		fetches, _ := sentOf[*kmsg.FetchRequest](s, began)
		if last := fetches[len(fetches)-1]; last.MinBytes != 10_000 || last.MaxWaitMillis != 7000 {
			t.Errorf("sent %+v", last)
		}
		if most := 2 * (60/7 + 1); len(fetches) > most {
			t.Errorf("%d fetches in a minute, want at most %d for two brokers", len(fetches), most)
		}
		s.await(s.caughtUp)
	})
	for _, backoff := range []time.Duration{300 * time.Millisecond, 5 * time.Second} {
		setting(t, fmt.Sprint("Retry.Backoff ", backoff), func(_ *testing.T, s *stage, c *sarama.Config) {
			c.Consumer.Retry.Backoff = backoff
			s.read()
			var times []time.Time
			f := *victimCodes(kerr.KafkaStorageError)[0].broker
			s.SetEdit(func(x *exchange) {
				if x.Request.Key() == kmsg.Fetch.Int16() {
					oddVictim("", func(s *stage, _ *fetchPartition) {
						s.mu.Lock()
						defer s.mu.Unlock()
						times = append(times, time.Now())
					}).edit(s, x)
				}
			})
			remove := s.inject(kmsg.Fetch, fault{broker: &f}, 0)
			time.Sleep(time.Minute)
			s.mu.Lock()
			failures := slices.Clone(times)
			s.mu.Unlock()
			remove()
			s.checkGaps("failed fetches", failures, backoff)
		})
	}
}

func TestMetadataSettings(t *testing.T) {
	setting(t, "RefreshFrequency", func(_ *testing.T, s *stage, c *sarama.Config) {
		s.config.TopicInterval, c.Metadata.RefreshFrequency = time.Hour, 4*time.Second
		s.read()
		began := time.Now()
		time.Sleep(time.Minute)
		_, times := sentOf[*kmsg.MetadataRequest](s, began)
		s.checkGaps("metadata requests", slices.Compact(times), 4*time.Second)
	})
	// failedLookups makes all Metadata requests fail, waits for Run to return,
	// and returns the times of the attempts.
	failedLookups := func(s *stage) []time.Time {
		s.inject(kmsg.Metadata, connectionRows(kmsg.Metadata)[0].faults[0], 0)
		s.start()
		<-s.Done
		if s.Result() == nil {
			s.T.Error("Run returned nil")
		}
		_, times := sentOf[*kmsg.MetadataRequest](s, always)
		return slices.Compact(times) // one attempt may try several brokers
	}
	setting(t, "Retry.Backoff", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Metadata.Retry.Backoff = 1500 * time.Millisecond
		s.checkGaps("lookups", failedLookups(s), 1500*time.Millisecond)
	})
	setting(t, "Retry.BackoffFunc", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Metadata.Retry.BackoffFunc = func(retries, _ int) time.Duration {
			return time.Duration(retries+1) * 400 * time.Millisecond
		}
		got := gaps(failedLookups(s))
		if len(got) < 3 || got[1]-got[0] != 400*time.Millisecond || got[2]-got[1] != 400*time.Millisecond {
			t.Errorf("gaps of %v, want each 400 ms longer than the one before", got)
		}
	})
	for _, timeout := range []time.Duration{2 * time.Second, time.Minute} {
		setting(t, fmt.Sprint("Timeout ", timeout), func(t *testing.T, s *stage, c *sarama.Config) {
			c.Metadata.Timeout = timeout
			began := time.Now()
			failedLookups(s)
			if took := time.Since(began); (took - timeout).Abs() > time.Second/2 {
				t.Errorf("Run returned after %v: %v", took, s.Result())
			}
		})
	}
}

func TestGroupSettings(t *testing.T) {
	setting(t, "InstanceId and timeouts", func(t *testing.T, s *stage, c *sarama.Config) {
		g := &c.Consumer.Group
		g.InstanceId = "one"
		g.Session.Timeout = 21 * time.Second
		g.Rebalance.Timeout = 33 * time.Second
		s.read()
		joins, _ := sentOf[*kmsg.JoinGroupRequest](s, always)
		j := joins[0]
		if j.InstanceID == nil || *j.InstanceID != "one" ||
			j.SessionTimeoutMillis != 21_000 || j.RebalanceTimeoutMillis != 33_000 {
			t.Errorf("sent %+v", j)
		}
	})
	setting(t, "Heartbeat.Interval", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Group.Heartbeat.Interval = time.Second
		s.read()
		_, times := sentOf[*kmsg.HeartbeatRequest](s, always)
		s.checkGaps("heartbeats", times, time.Second)
	})
	setting(t, "ResetInvalidOffsets", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Group.ResetInvalidOffsets = false
		s.commit(1)
		s.must(s.cluster.DeleteRecords(victim.Topic, victim.Partition, 3))
		s.start()
		time.Sleep(time.Minute)
		if !s.Ended() {
			t.Fatal("Run goes on")
		}
		if e, ok := errors.AsType[*consumer.ReadError](s.Result()); !ok || e.Partition != victim {
			t.Errorf("Run returned %v", s.Result())
		}
	})
	setting(t, "AutoCommit.Enable", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Offsets.AutoCommit.Enable = false
		s.read()
		s.must(s.Close())
		if got := s.committed(victim); got > 0 {
			t.Errorf("offset %d was committed", got)
		}
	})
	setting(t, "AutoCommit.Interval", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Offsets.AutoCommit.Interval = 7 * time.Second
		s.read()
		s.produceFor(time.Minute)
		_, times := sentOf[*kmsg.OffsetCommitRequest](s, always)
		s.checkGaps("commits", times, 7*time.Second)
	})
	// Only OffsetOldest is tested. OffsetNewest is Sarama's default, so the
	// consumer cannot distinguish it from an unset field.
	setting(t, "Offsets.Initial", func(_ *testing.T, s *stage, c *sarama.Config) {
		c.Consumer.Offsets.Initial = sarama.OffsetOldest
		s.read()
		s.checkRecords(false)
	})
}
