package meter

import "sync"

// A Call times one handler call, for partitions whose calls run concurrently.
type Call struct{ span Span }

var calls = sync.Pool{New: func() any { return new(Call) }}

// BeginCall starts a call on the account's partition.
func (a *Account) BeginCall() *Call {
	c := calls.Get().(*Call)
	a.Begin(&c.span)
	return c
}

// End ends the call, which must not be used again.
func (c *Call) End(records int) {
	c.span.account.meter.End(&c.span, records)
	calls.Put(c)
}
