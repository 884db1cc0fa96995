package responses

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategy"
)

const (
	bandwidth    = 10_000 // bytes per second; a low value keeps the tests cheap
	stalledAfter = partition.DefaultStalledAfter
)

// clients has a function for each API, which starts to read all partitions. It
// returns the API's readiness check.
var clients = map[string]func(*stage) func() error{
	"classic": func(s *stage) func() error {
		s.config.GroupProtocol = consumer.GroupProtocolClassic
		s.start()
		return s.Ready
	},
	"consumer": func(s *stage) func() error {
		s.config.GroupProtocol = consumer.GroupProtocolConsumer
		s.start()
		return s.Ready
	},
	"Reader":      (*stage).startReader,
	"saramagroup": (*stage).startSaramaGroup,
}

func (s *stage) startReader() (ready func() error) {
	cfg := consumer.ReaderConfig{Brokers: s.config.Brokers, Sarama: s.config.Sarama, Logger: s.config.Logger}
	for _, topic := range s.config.Topics {
		cfg.Ranges = append(cfg.Ranges, consumer.Range{Topic: topic})
	}
	r, err := consumer.NewReader(cfg)
	s.must(err)
	s.Go(func(ctx context.Context) error { return r.Run(ctx, s.handle) })
	s.T.Cleanup(func() { _ = r.Close() })
	return r.Ready
}

func (s *stage) startSaramaGroup() (ready func() error) {
	conf := s.config.Sarama
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	conf.Metadata.RefreshFrequency = 0 // a second request would wait for a mutex, which stops virtual time
	g, err := saramagroup.Options{Logger: s.config.Logger}.NewConsumerGroup(s.config.Brokers, group, conf)
	s.must(err)
	s.Go(func(ctx context.Context) error { return g.Consume(ctx, s.config.Topics, claimHandler{s}) })
	s.T.Cleanup(func() { _ = g.Close() })
	return g.(saramagroup.Group).Ready
}

type claimHandler struct{ stage *stage }

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h claimHandler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		h.stage.noteHandled(strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}, m.Offset, m.Value)
	}
	return nil
}

// produceLarge appends a record to each partition that alone takes longer than
// StalledAfter to download. It returns their total size.
func (s *stage) produceLarge() int {
	const size = 35 * bandwidth
	s.key = make([]byte, size)
	s.produce()
	s.key = nil
	return size * len(partitions)
}

func (s *stage) allHandled() error {
	for _, p := range partitions {
		if got := s.position(p); got != s.end {
			return fmt.Errorf("position of %s = %d, want %d", name(p), got, s.end)
		}
	}
	return nil
}

func (s *stage) downloaded() (bytes int) {
	for _, addr := range s.cluster.ListenAddrs() {
		bytes += s.Bytes(addr)
	}
	return bytes
}

func (s *stage) checkNoWarnings() {
	s.T.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range s.log {
		if !strings.Contains(line, "level=INFO") {
			s.T.Errorf("the log has %q, want no warning", line)
		}
	}
}

// A backlog arrives in a plain fetch, and a burst in a long poll.
func TestSlowFetchIsNotCut(t *testing.T) {
	for client, start := range clients {
		for _, load := range []string{"backlog", "burst"} {
			setting(t, client+" "+load, func(t *testing.T, s *stage, _ *sarama.Config) {
				s.SetBandwidth(bandwidth)
				var size int
				if load == "backlog" {
					size = s.produceLarge()
				}
				ready := start(s)
				time.Sleep(20 * time.Second)
				if load == "burst" {
					size = s.produceLarge()
				}
				s.await(func() error {
					if err := ready(); err != nil {
						t.Fatalf("Ready = %v, want nil", err)
					}
					return s.allHandled()
				})
				s.checkRecords(false)
				s.checkNoWarnings()
				if got := s.downloaded(); got < size || got > size+size/10 {
					t.Errorf("downloaded %d bytes, want little more than %d", got, size)
				}
			})
		}
	}
}

// A partition that is opened during a slow response waits for the next request.
func TestSeekDuringSlowFetch(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.SetBandwidth(bandwidth)
		s.produceLarge()
		s.start()
		time.Sleep(20 * time.Second)
		s.must(s.Seek(victim, callbacks.Start{From: callbacks.FromEarliest}))
		s.await(s.settled)
		s.checkNoWarnings()
	})
}

func TestFetchThatStopsHalfwayIsCut(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		// Slow responses raise the read timeout, so the watchdog has to act.
		s.config.Sarama.Net.ReadTimeout = time.Hour
		s.config.Sarama.Consumer.Fetch.Default = bandwidth
		s.SetBandwidth(bandwidth)
		s.produceLarge()
		s.produceLarge()
		var large atomic.Int32
		s.SetEdit(func(x *exchange) {
			x.Frame = func(frame []byte) []byte {
				if len(frame) > bandwidth && s.fetchesVictim(x) && large.Add(1) > 1 {
					return frame[:bandwidth]
				}
				return frame
			}
		})
		s.start()
		s.await(func() error {
			if large.Load() < 2 {
				return errors.New("no response has stopped")
			}
			return nil
		})
		time.Sleep(stalledAfter + 5*time.Second)
		// The first bytes of each new attempt are no recovery.
		for until := time.Now().Add(2 * stalledAfter); time.Now().Before(until); time.Sleep(time.Second) {
			if err := s.Ready(); err == nil || large.Load() < 3 {
				t.Fatalf("Ready = %v after %d responses, want an error and a third response", err, large.Load())
			}
		}
		s.SetEdit(nil)
		s.SetBandwidth(0)
		s.await(s.settled)
		s.checkRecords(false)
	})
}

func (s *stage) fetchesVictim(x *exchange) bool {
	r, ok := x.Request.(*kmsg.FetchRequest)
	return ok && slices.ContainsFunc(r.Topics, func(t kmsg.FetchRequestTopic) bool { return t.TopicID == s.victimID })
}

// A slow response from a broker must neither hide that another request to it is
// stuck, nor be cut for that.
func TestStallBesideSlowFetch(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.config.StalledAfter = 2 * time.Second // expires before a second timeout reports an error
		s.SetBandwidth(bandwidth)
		s.produceLarge()
		s.start()
		time.Sleep(20 * time.Second)
		s.inject(kmsg.ListOffsets, fault{edit: func(_ *stage, x *exchange) { <-x.Closed() }}, 0)
		s.must(s.Seek(victim, callbacks.Start{From: callbacks.FromEarliest}))
		time.Sleep(10 * time.Second)
		restarts := events[consumer.FetchRestarted](s)
		if len(restarts) == 0 || restarts[0].Partition != victim {
			t.Fatalf("restarts = %v, want some of %s", restarts, name(victim))
		}
		s.await(func() error {
			if got := s.position(partitions[1]); got != s.end {
				return fmt.Errorf("position of %s = %d, want %d", name(partitions[1]), got, s.end)
			}
			return nil
		})
	})
}

// pad makes a response take the given number of seconds to download.
func pad(tags *kmsg.Tags, seconds int) {
	const unknownTag = 99
	tags.Set(unknownTag, make([]byte, seconds*bandwidth))
}

// A slow metadata response is neither cut nor requested from every broker.
func TestSlowMetadata(t *testing.T) {
	for client, start := range clients {
		setting(t, client, func(t *testing.T, s *stage, _ *sarama.Config) {
			for node := range int32(10) {
				_, _, err := s.cluster.AddNode(2+node, 9094+int(node))
				s.must(err)
			}
			s.config.Brokers = s.cluster.ListenAddrs()
			s.SetBandwidth(bandwidth)
			s.SetEdit(func(x *exchange) {
				if r, ok := x.Request.(*kmsg.MetadataRequest); ok && len(r.Topics) > 0 {
					pad(&x.Forward().(*kmsg.MetadataResponse).UnknownTags, 15)
				}
			})
			began := time.Now()
			start(s)
			s.await(s.allHandled)
			if got, want := time.Since(began), time.Minute; got > want {
				t.Errorf("all records were handled after %v, want at most %v", got, want)
			}
			s.Disconnect() // the leaders must be looked up again
			s.produce()
			s.await(s.allHandled)
			s.checkRecords(false)
		})
	}
}

// A late heartbeat response is of no use, even if its bytes keep arriving.
func TestSlowHeartbeatIsCut(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.config.RebalanceTimeout = time.Minute
		s.read()
		s.SetBandwidth(bandwidth)
		lasted := make(chan time.Duration, 1)
		s.inject(kmsg.Heartbeat, fault{edit: func(_ *stage, x *exchange) {
			pad(&x.Forward().(*kmsg.HeartbeatResponse).UnknownTags, 60)
			began := time.Now()
			go func() {
				<-x.Closed()
				lasted <- time.Since(began)
			}()
		}}, 1)
		select {
		case got := <-lasted:
			if want := s.config.RebalanceTimeout / 3; got > want {
				t.Errorf("the connection was closed after %v, want at most %v", got, want)
			}
		case <-time.After(time.Minute):
			t.Error("the connection is open, want it closed")
		}
	})
}
