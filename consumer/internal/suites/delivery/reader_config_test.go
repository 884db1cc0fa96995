package delivery

import (
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// offlineConfig returns a configuration for a reader that never connects.
func offlineConfig(ranges ...consumer.Range) consumer.ReaderConfig {
	return apitest.ReaderConfig([]string{"a:1"}, ranges...)
}

func TestNewReaderRefusesInvalidConfigurations(t *testing.T) {
	badValues := offlineConfig(consumer.Range{Topic: "t"})
	badValues.OutOfRange = 9
	badValues.Commits = 9
	badValues.Buffer = -1
	badValues.CloseTimeout = -1
	badValues.StalledAfter = time.Millisecond
	badValues.Failure.Then = 9
	tests := map[string]struct {
		cfg  consumer.ReaderConfig
		want string
	}{
		"no brokers":         {want: "set ReaderConfig.Brokers"},
		"no ranges":          {cfg: offlineConfig(), want: "set ReaderConfig.Ranges"},
		"no topic":           {cfg: offlineConfig(consumer.Range{}), want: "invalid topic name"},
		"several bad values": {cfg: badValues, want: "OutOfRange value 9"},
		"address without a port": {
			cfg:  apitest.ReaderConfig([]string{"a"}, consumer.Range{Topic: "t"}),
			want: `invalid address "a"`,
		},

		"empty list of partitions": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", Partitions: []int32{}}),
			want: "nil is all of them",
		},
		"negative partition": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", Partitions: []int32{-3}}),
			want: "counted from 0",
		},
		"partition twice in a range": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", Partitions: []int32{1, 2, 1}}),
			want: "t-1: the range cannot be read: it is named twice",
		},
		"partition in two ranges": {
			cfg: offlineConfig(
				consumer.Range{Topic: "t", Partitions: []int32{1, 2}},
				consumer.Range{Topic: "t", Partitions: []int32{2}}),
			want: "t-2: the range cannot be read: it is in two ranges",
		},
		"partitions and their whole topic": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", Partitions: []int32{1, 2}}, consumer.Range{Topic: "t"}),
			want: "two ranges",
		},

		"negative start": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", From: apitest.FromOffset(-1)}),
			want: "its beginning: offset -1 is negative",
		},
		"negative end": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", To: apitest.ToOffset(-1)}),
			want: "its end: offset -1 is negative",
		},
		"ToTimestamp without a time": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", To: consumer.End{To: consumer.ToTimestamp}}),
			want: "no time is set",
		},
		"time without ToTimestamp": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", To: consumer.End{Time: time.Now()}}),
			want: "the end is never",
		},
		"offset without ToOffset": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", To: consumer.End{To: consumer.ToNow, Offset: 3}}),
			want: "the end is now",
		},
		"unknown kind of end": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", To: consumer.End{To: 9}}),
			want: "kind of end To(9)",
		},
		"offsets in reverse": {
			cfg:  offlineConfig(reversedRange),
			want: "it ends at offset 3, before it begins at 7",
		},
		"times in reverse": {
			cfg: offlineConfig(consumer.Range{
				Topic: "t", From: apitest.FromTime(time.Unix(9, 0)), To: apitest.ToTime(time.Unix(5, 0)),
			}),
			want: "before it begins at",
		},
		"latest to now": {
			cfg:  offlineConfig(consumer.Range{Topic: "t", From: latest, To: now}),
			want: "nothing is between",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			if _, err := consumer.NewReader(test.cfg); !errorContains(err, test.want) {
				t.Errorf("NewReader() = %v, want an error with %q", err, test.want)
			}
		})
	}
}

var reversedRange = consumer.Range{
	Topic: "t", Partitions: []int32{0}, From: apitest.FromOffset(7), To: apitest.ToOffset(3),
}

func TestNewReaderReturnsARangeErrorForAnInvalidRange(t *testing.T) {
	_, err := consumer.NewReader(offlineConfig(reversedRange))

	invalid, ok := errors.AsType[*consumer.RangeError](err)
	if !ok || invalid.Topic != "t" || !errors.Is(err, consumer.ErrRange) {
		t.Errorf("NewReader() = %#v, want a RangeError for topic t with ErrRange", err)
	}
}

// A reader joins no group, so it ignores Sarama's settings for one.
func TestNewReaderRefusesOnlySaramaFieldsThatAffectIt(t *testing.T) {
	cfg := offlineConfig(consumer.Range{Topic: "t"})
	cfg.Sarama = embeddedtest.NewConfig()
	cfg.Sarama.Consumer.Group.Rebalance.Retry.Max = 7
	cfg.Sarama.Consumer.Return.Errors = true

	_, err := consumer.NewReader(cfg)

	refused, ok := errors.AsType[*consumer.SaramaError](err)
	if !ok || len(refused.Fields) != 1 || refused.Fields[0].Name != "Consumer.Return.Errors" {
		t.Errorf("NewReader() = %v, want a SaramaError for Consumer.Return.Errors alone", err)
	}
}
