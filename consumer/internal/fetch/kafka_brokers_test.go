//go:build kafka

package fetch_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestKafkaBrokers(t *testing.T) {
	k := start(t, kafkatest.Config{Brokers: 3, Properties: map[string]string{"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}})
	t.Run("killed", func(t *testing.T) { k.in(t).killed() })
	k.Client = k.Cluster.Client() // the old client has connections to killed brokers

	t.Run("rack", func(t *testing.T) { k.in(t).rack() }) // runs last, because it leaves only two brokers
}

// killed kills brokers one after another while records are produced. Meanwhile,
// readers open partitions at random offsets, read for a while and close them.
// Every reader must see each record from its start offset on, once and in
// order.
func (k *kafka) killed() {
	const partitions = 4
	const turn = 270 // records produced per broker kill
	t, n := k.t, turn*int64(kafkatest.Turns())
	k.Create(t, "orders", partitions, "min.insync.replicas=2")
	s := k.fetcher(fetch.Config{MaxWait: 100 * time.Millisecond, Backoff: 50 * time.Millisecond})
	var users sync.WaitGroup
	midway := make(chan struct{})
	users.Go(func() {
		defer close(midway)
		p, err := sarama.NewSyncProducer(k.Addrs(), kafkatest.ClientConfig())
		if err != nil {
			t.Error(err)
			return
		}
		defer p.Close()
		for i := range n {
			if i%turn == turn/2 {
				select {
				case midway <- struct{}{}:
				case <-t.Context().Done():
					return
				}
			}
			var messages []*sarama.ProducerMessage
			for part := range int32(partitions) {
				messages = append(messages, &sarama.ProducerMessage{Topic: "orders", Partition: part, Value: sarama.StringEncoder("value")})
			}
			if err := p.SendMessages(messages); err != nil {
				t.Errorf("producing record %d: %v", i, err)
				return
			}
		}
	})
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int32(partitions) {
		picks := make([]int64, n) // enough random numbers for all iterations of the loop below
		for j := range picks {
			picks[j] = random.Int64()
		}
		users.Go(func() {
			end := int64(0) // records are known to exist below this offset
			for end < n {
				pick := picks[0]
				picks = picks[1:]
				first := pick % (end + 1)
				p, err := s.Open(at("orders", i), from(first), -1)
				if err != nil {
					t.Error(err)
					return
				}
				got := offsets(t, p, int(end-first)+1+int(pick%200)%int(n-end))
				p.Close()
				wantOffsets(t, got, first, first+int64(len(got)))
				end = max(end, first+int64(len(got)))
			}
		})
	}
	for id := range kafkatest.Turns() {
		<-midway
		k.Kill(id)
		time.Sleep(time.Second)
		k.Restart(id)
	}
	users.Wait()
}

// rack checks that the fetcher reads from the replica in its rack, and falls
// back to the leader when that replica is killed.
func (k *kafka) rack() {
	const n = 500
	t := k.t
	k.Create(t, "near", 3)
	leader, err := k.Leader("near", 0)
	if err != nil {
		t.Fatal(err)
	}
	near := (leader.ID() + 1) % 3
	rack := fmt.Sprintf("rack-%d", near)
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	d := faultnet.Through(conf)
	s := fetcher(t, conf, k.Addrs(), fetch.Config{Rack: rack, MaxWait: 100 * time.Millisecond})
	p := s.open("near", 0, earliest)
	value := bytes.Repeat([]byte("x"), 1000)
	for i := range int64(3) {
		var all [][]byte
		for range n {
			all = append(all, value)
		}
		k.produce(kafkatest.ClientConfig(), "near", 0, all...)
		wantOffsets(t, offsets(t, p, n), i*n, (i+1)*n)
	}
	if there, here := d.Bytes(leader.Addr()), d.Bytes(k.Addrs()[near]); here < 2*n*len(value) || there > here/2 {
		t.Errorf("%d bytes came from the leader and %d from the replica", there, here)
	}
	k.Kill(int(near))
	k.produce(kafkatest.ClientConfig(), "near", 0, values("v", 100)...)
	wantOffsets(t, offsets(t, p, 100), 3*n, 3*n+100)
	if n := count(s, func(fetch.OutOfRangeReport) bool { return true }); n != 0 {
		t.Errorf("%d reports that an offset is out of range", n)
	}
}
