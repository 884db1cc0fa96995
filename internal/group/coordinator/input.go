package coordinator

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// Time is monotonic time since an origin that the event loop chooses.
type Time = time.Duration

// An Input is an event for [Machine.Step]. This file defines all input types.
type Input interface{ input() }

// Received is a client's request. The event loop chooses a unique, nonzero ID,
// which the reply repeats.
type Received struct {
	ID      uint64
	Request wire.Request
}

// Elected makes the machine the coordinator. Epoch must exceed that of all
// earlier coordinators. Requests get [wire.CoordinatorLoading] until the
// [Replayed] input arrives.
type Elected struct{ Epoch int }

// Replayed delivers all records of the group log, oldest first.
type Replayed struct{ Records []Record }

// Resigned reports that another broker is the coordinator. Pending requests get
// [wire.NotCoordinator].
type Resigned struct{}

// Metadata sets each topic's partition count. The machine deletes the offsets
// of partitions that do not exist, and rejects their commits. Before the first
// Metadata, it accepts every partition.
type Metadata struct{ Partitions map[string]int32 }

// Delete removes a group and its offsets, unless it has members.
type Delete struct{ Group string }

// Tick is the input to use when only the time has changed.
type Tick struct{}

func (Received) input() {}
func (Elected) input()  {}
func (Replayed) input() {}
func (Resigned) input() {}
func (Metadata) input() {}
func (Delete) input()   {}
func (Tick) input()     {}
