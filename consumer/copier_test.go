package consumer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/IBM/sarama"
)

func describeMessage(m *Message) string {
	var text strings.Builder
	fmt.Fprintf(&text, "key %q (nil: %t), value %q (nil: %t)", m.Key, m.Key == nil, m.Value, m.Value == nil)
	for _, h := range m.Headers() {
		fmt.Fprintf(&text, ", %q=%q", h.Key, h.Value)
	}
	return text.String()
}

// One copier serves records that grow and shrink, with and without headers.
func TestCopierRestoresAnOverwrittenMessage(t *testing.T) {
	long := strings.Repeat("long", 100)
	longHeader := []*sarama.RecordHeader{{Key: []byte("h"), Value: []byte(long + long)}}
	steps := []struct {
		name    string
		message Message
	}{
		{name: "empty"},
		{name: "key and value", message: Message{Key: []byte("key"), Value: []byte("value")}},
		{name: "long value", message: Message{Value: []byte(long)}},
		{name: "empty value", message: Message{Key: []byte("only a key"), Value: []byte{}}},
		{name: "long header", message: Message{Value: []byte("v"), headers: &longHeader}},
		{name: "long key", message: Message{Key: []byte(long), Value: []byte("short")}},
	}

	var c copier
	for _, step := range steps {
		m := step.message
		want := describeMessage(&m)
		saved := m
		c.save(&saved)

		clear(m.Key)
		clear(m.Value)
		for _, h := range m.Headers() {
			clear(h.Key)
			clear(h.Value)
		}

		if got := describeMessage(&c.restore(saved)[0]); got != want {
			t.Errorf("%s: restore() = %s, want %s", step.name, got, want)
		}
	}
}

func TestASmallBatchGetsNoLargeBuffer(t *testing.T) {
	large := newCopier(chunk)
	large.copy(make([]Message, chunk))
	large.release()

	small := newCopier(10)

	if got := cap(small.messages); got >= chunk {
		t.Errorf("newCopier(10) has room for %d records, want fewer than %d", got, chunk)
	}
}
