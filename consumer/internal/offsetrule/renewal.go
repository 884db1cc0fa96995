package offsetrule

// A Position is a place in a partition's deliveries.
type Position struct {
	Epoch uint64 // the seek epoch
	Next  int64  // the offset after the records, or NoOffset
}

// A Renewal is what a member knows of an offset that is due. The application's
// own producer may commit a later one in a transaction. The member cannot see
// that offset, and a renewal would undo it. So:
//
//  1. Only a known offset is renewed, and none once the application has begun a
//     transaction.
//  2. While handlers run, a transaction could begin at any time. The
//     application must then have committed through the member before.
//  3. If the application chooses the offsets, its last commit must cover all
//     delivered records. A later seek must have led to the same offset.
type Renewal struct {
	Offset    int64    // the group's, or NoOffset
	Covered   Position // the end of the records that the application has committed
	Delivered Position
	Sought    int64 // where the latest seek has led, or NoOffset

	Transacts bool // the application has begun a transaction
	Trusted   bool // it has committed through the member
	Manual    bool // it chooses the offsets, by commits or marks
	Stopped   bool // the partition's handlers have returned for good
}

// IsSafe reports whether the offset may be committed again.
func (r Renewal) IsSafe() bool {
	switch {
	case r.Offset < 0, r.Transacts:
		return false
	case !r.Stopped && !r.Trusted:
		return false
	case !r.Manual:
		return true
	}
	soughtElsewhere := r.Delivered.Epoch != r.Covered.Epoch && r.Sought != r.Offset
	return !soughtElsewhere && r.Delivered.Next <= r.Covered.Next
}
