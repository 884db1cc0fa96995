package listoffsets

import (
	"errors"
	"fmt"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// TestSend requests start and end offsets with old and current versions of
// ListOffsets.
func TestSend(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{},
			embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5, 0}})
		for _, version := range []sarama.KafkaVersion{sarama.V0_10_1_0, sarama.V2_4_0_0, sarama.MaxVersion} {
			conf := c.Config("test")
			conf.Version = version
			b := sarama.NewBroker(c.Addrs()[0])
			if err := b.Open(conf); err != nil {
				t.Fatal(err)
			}
			r := Request{Version: version, Committed: true}
			for p, at := range []int64{sarama.OffsetNewest, sarama.OffsetOldest, sarama.OffsetNewest} {
				r.Ask(strategy.TopicPartition{Topic: "orders", Partition: int32(p)}, at)
			}
			got, err := r.Send(b)
			if err != nil {
				t.Fatal(err)
			}
			if fmt.Sprint(got[:2]) != "[{5 <nil>} {0 <nil>}]" || got[2].Offset != -1 || !Elsewhere(got[2].Err) {
				t.Errorf("%v: %v", version, got)
			}
			if err := b.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// TestAnswers decodes each form of a ListOffsets response.
func TestAnswers(t *testing.T) {
	for _, test := range []struct {
		name    string
		version int16
		block   *sarama.OffsetResponseBlock
		want    int64
		err     error
	}{
		{"none", 1, nil, -1, sarama.ErrIncompleteResponse},
		{"an error", 1, &sarama.OffsetResponseBlock{Err: sarama.ErrTopicAuthorizationFailed, Offset: 7}, -1, sarama.ErrTopicAuthorizationFailed},
		{"an offset", 1, &sarama.OffsetResponseBlock{Offset: 7, Offsets: []int64{7}}, 7, nil},
		{"none of that time", 1, &sarama.OffsetResponseBlock{Offset: -1, Offsets: []int64{-1}}, -1, nil},
		{"a list", 0, &sarama.OffsetResponseBlock{Offsets: []int64{7, 3}}, 7, nil},
		{"an empty list", 0, &sarama.OffsetResponseBlock{}, -1, nil},
	} {
		got := responseIn(&sarama.OffsetResponse{Version: test.version}, test.block)
		if got.Offset != test.want || !errors.Is(got.Err, test.err) {
			t.Errorf("%s: %+v", test.name, got)
		}
	}
	for err, want := range map[error]bool{nil: false, sarama.ErrNotLeaderForPartition: true, sarama.ErrTopicAuthorizationFailed: false, sarama.ErrIncompleteResponse: false} {
		if Elsewhere(err) != want {
			t.Errorf("elsewhere for %v", err)
		}
	}
}
