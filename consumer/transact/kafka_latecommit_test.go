//go:build kafka

package transact_test

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// TestKafkaLateCommit delays the first commit that a session sends outside a
// transaction, if any, until a later transaction has committed. That commit
// must neither hold the transaction up nor undo it.
func TestKafkaLateCommit(t *testing.T) {
	const (
		records = 10
		quiet   = 4 * time.Second // how long the session gets to send a commit
	)
	c := kafkatest.Start(t, kafkatest.Config{})
	client := c.Client()
	client.Create(t, in, 1)
	client.Create(t, out, 1)
	if _, err := client.Coordinator(group); err != nil { // creates __consumer_offsets
		t.Fatal(err)
	}
	configure := func(id string) transact.Config {
		cfg := realConfig(c.Addrs(), group, id)
		cfg.Consumer.SessionTimeout = time.Minute // the broker would refuse the commit of a removed member
		cfg.Consumer.Logger = slog.New(slog.DiscardHandler)
		return cfg
	}
	total := 0
	process := func() {
		client.Produce(t, in, 0, slices.Repeat([]string{"x"}, records)...)
		total += records
		waitAll(t, client, map[int32]int{0: total})
	}
	first := start(t, configure("first"), copying)
	process()
	first.closes()

	cfg := configure("second")
	delayed := make(chan kmsg.Request, 1)
	var seen, givenUp atomic.Bool
	faultnet.Through(cfg.Consumer.Sarama).SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() != kmsg.OffsetCommit.Int16() {
			return
		}
		again := seen.Swap(true)
		if !again {
			delayed <- x.Request
			x.Wait(time.Hour) // until the session gives the connection up
			givenUp.Store(true)
		}
	})
	second := start(t, cfg, copying)
	second.WaitOwned(1)
	var late kmsg.Request
	select {
	case late = <-delayed:
	case <-time.After(quiet):
	}
	process()
	if givenUp.Load() {
		t.Error("the transaction committed after the session gave the delayed commit up, want before")
	}

	if late == nil && seen.Load() {
		late = <-delayed
	}
	if late != nil {
		_, err := kafkatest.AskCoordinator[*kmsg.OffsetCommitResponse](t.Context(), client, group, late)
		if err != nil {
			t.Fatal(err)
		}
	}
	second.closes()
	offsets, err := client.Admin.ListConsumerGroupOffsets(group, map[string][]int32{in: {0}})
	if err != nil {
		t.Fatal(err)
	}
	if got := offsets.GetBlock(in, 0).Offset; got != int64(total) {
		t.Errorf("committed offset = %d, want %d", got, total)
	}
	third := start(t, configure("third"), copying)
	process()
	third.closes()
	once(t, c.Addrs(), kafkatest.ClientConfig(), map[int32]int{0: total})
}
