package consumer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/IBM/sarama"
)

// One copier serves records that grow and shrink, with and without headers.
func TestCopierRestoresAnOverwrittenMessage(t *testing.T) {
	describe := func(m *Message) string {
		var text strings.Builder
		fmt.Fprintf(&text, "key %q (nil: %t), value %q (nil: %t)", m.Key, m.Key == nil, m.Value, m.Value == nil)
		for _, h := range m.Headers() {
			fmt.Fprintf(&text, ", %q=%q", h.Key, h.Value)
		}
		return text.String()
	}
	long := strings.Repeat("long", 100)
	var c copier
	for _, m := range []Message{
		{},
		{Key: []byte("key"), Value: []byte("value")},
		{Value: []byte(long)},
		{Key: []byte("only a key"), Value: []byte{}},
		{Value: []byte("v"), headers: &[]*sarama.RecordHeader{{Key: []byte("h"), Value: []byte(long + long)}}},
		{Key: []byte(long), Value: []byte("short")},
	} {
		want := describe(&m)
		saved := m
		c.save(&saved)
		clear(m.Key)
		clear(m.Value)
		for _, h := range m.Headers() {
			clear(h.Key)
			clear(h.Value)
		}
		got := describe(&c.restore(saved)[0])
		if got != want {
			t.Errorf("restored message = %s, want %s", got, want)
		}
	}
}

func TestASmallBatchGetsNoLargeBuffer(t *testing.T) {
	large := newCopier(chunk)
	large.copy(make([]Message, chunk))
	large.release()
	if got := cap(newCopier(10).messages); got >= chunk {
		t.Errorf("a copier for 10 records has room for %d, want fewer than %d", got, chunk)
	}
}
