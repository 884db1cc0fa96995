package coordinator

import "github.com/assignkit/assignkit/internal/group/wire"

// Never is a time that is never reached.
const Never Time = 1<<63 - 1

// An Output lists the actions of one step. Apply them in field order.
type Output struct {
	// Append must be written durably to the log before any reply is sent.
	Append []Record
	// Replies holds responses to this step's request or to earlier requests.
	// Each request gets at most one response. A JoinGroup or SyncGroup request
	// that a newer request has replaced gets no response.
	Replies []Reply
	// Wake is the time at which to call Step if no input arrives, or [Never].
	Wake Time
}

// A Reply answers the request that was received with this ID.
type Reply struct {
	ID   uint64
	Body wire.Reply
}
