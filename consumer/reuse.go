package consumer

import "errors"

// [Config.ReuseMessages] reuses the bytes of records, in package fetch. A
// Message itself is never reused. If it were, a pointer that the application
// has kept would point to another record, and no call could tell the two apart.

var (
	errReuseNeedsRun = errors.New("consumer: Config.ReuseMessages works only with Run and RunBatches, not with Poll")
	errExpired       = misconfigured("the message was kept after its handler returned, although Config.ReuseMessages " +
		"is set; keep the result of Message.Clone instead")
)

// expired reports whether the bytes of m may be those of another record.
// Whatever the application has made of them since must not be committed.
func (m *Message) expired() bool {
	return m.leased() && m.lease.reused && m.offset < m.lease.sink.Progress.Committable()
}

// An overwriter destroys the messages of one Dispatch after their handlers, so
// that a handler that keeps one fails in its first test. Its methods do nothing
// if it is nil.
type overwriter struct {
	messages []Message
	// fetched has each message as it was fetched, and fields its bytes. The
	// application may put its own memory into a message.
	fetched []Message
	fields  [][][]byte
	place   *Place
}

// newOverwriter returns nil, except with [Config.ReuseMessages] under the race
// detector.
func (s *sink) newOverwriter(messages []Message) *overwriter {
	if !raceEnabled || !s.cfg.ReuseMessages {
		return nil
	}

	o := &overwriter{messages: messages, place: &Place{Topic: expiredText, Partition: -1, lease: s.place.lease}}
	for i := range messages {
		o.fetched = append(o.fetched, messages[i])
		o.fields = append(o.fields, fieldsOf(&messages[i]))
	}
	return o
}

func fieldsOf(m *Message) [][]byte {
	fields := [][]byte{m.Key, m.Value}
	for _, h := range m.Headers() {
		fields = append(fields, h.Key, h.Value)
	}
	return fields
}

// expiredText overwrites a record under the race detector. Whoever finds it in a
// test can search for it.
const expiredText = "<kept after its handler returned; see consumer.Config.ReuseMessages>"

// expire overwrites the messages from index i to below j.
func (o *overwriter) expire(i, j int) {
	if !raceEnabled || o == nil {
		return
	}

	for ; i < j; i++ {
		for _, field := range o.fields[i] {
			for at := range field {
				field[at] = expiredText[at%len(expiredText)]
			}
		}
		was := &o.fetched[i]
		o.messages[i] = Message{Place: o.place, Offset: none, Key: was.Key, Value: was.Value, offset: was.offset}
	}
}
