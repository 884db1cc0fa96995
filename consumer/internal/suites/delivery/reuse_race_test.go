//go:build race

package delivery

import (
	"context"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
)

func init() {
	apitest.List(nil, map[string][]func(*testing.T){
		"It tests what the race detector adds to ReuseMessages.": {
			TestTheRaceDetectorOverwritesAKeptMessageAtOnce, TestTheRaceDetectorOverwritesAMessageBeforeTheNextCall,
		},
	})
}

func TestTheRaceDetectorOverwritesAKeptMessageAtOnce(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		// With one record, nothing else can overwrite its memory.
		r.Write(at(0), 0, 1)
		var kept *consumer.Message
		var fields map[string][]byte

		m := r.start(func(_ context.Context, messages []*consumer.Message) error {
			kept = messages[0]
			header := kept.Headers()[0]
			fields = map[string][]byte{
				"key": kept.Key, "value": kept.Value, "header key": header.Key, "header value": header.Value,
			}
			return nil
		})
		m.WaitRecords(1)
		m.Closes()

		if kept.Place == nil || !strings.Contains(kept.Topic, "ReuseMessages") {
			t.Errorf("the kept message has the place %v, want one that names ReuseMessages", kept.Place)
		}
		for name, got := range fields {
			if !strings.HasPrefix(string(got), "<kept") {
				t.Errorf("the kept %s = %.60q, want it overwritten", name, got)
			}
		}
		if got := string(fields["value"]); !strings.Contains(got, "ReuseMessages") {
			t.Errorf("the kept value = %.100q, want it to name ReuseMessages", got)
		}
	})
}

// Both records come in one batch, so their buffer is not yet reused.
func TestTheRaceDetectorOverwritesAMessageBeforeTheNextCall(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := newReuseRig(t, reusetest.Delivery{}, reusetest.None)
		r.Write(at(0), 0, 2)
		var first *consumer.Message
		var topic, value string

		m := r.start(func(_ context.Context, messages []*consumer.Message) error {
			if first == nil {
				first = messages[0]
				return nil
			}
			topic = first.Topic
			value = string(first.Value)
			return nil
		})
		m.WaitRecords(2)

		if !strings.Contains(topic, "ReuseMessages") || !strings.Contains(value, "ReuseMessages") {
			t.Errorf("the first message has topic %q and value %.100q, want both to name ReuseMessages", topic, value)
		}
	})
}
