package transact

import (
	"errors"
	"strings"
	"testing"

	"github.com/IBM/sarama"
)

func TestReadyQuotesBrokersButNoPartitioner(t *testing.T) {
	for name, test := range map[string]struct {
		cause  error
		quoted bool
	}{
		"partitioner": {cause: errors.New("bad key 4111")},
		"broker":      {cause: sarama.ErrNotEnoughReplicas, quoted: true},
	} {
		t.Run(name, func(t *testing.T) {
			got := withoutPartitioner(&ProduceError{Topic: "out", Err: test.cause})

			if strings.Contains(got.Error(), test.cause.Error()) != test.quoted || !errors.Is(got, test.cause) {
				t.Errorf("withoutPartitioner() = %v, want the cause wrapped, and quoted: %t", got, test.quoted)
			}
		})
	}
}
