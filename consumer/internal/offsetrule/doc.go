// Package offsetrule decides which offsets a member may write unasked. It has
// no clock, lock or I/O: packages commit and partition observe, and act.
//
// A renewal is a commit of an unchanged offset, which Kafka would otherwise let
// expire. [Schedule] says when one is due, and [Renewal] whether it is safe.
// [Seek] says which offset a transaction may store after a seek. Each type
// lists its rules. Package commit lists those for commits of new offsets.
//
// A renewal is an ordinary commit of a known offset. Fetching the offset first
// would not keep a late commit from undoing a transaction. So the member renews
// no offset that an application's transaction may have replaced. Package
// commitguard protects only stored starts.
package offsetrule

// NoOffset stands for an offset that is unknown.
const NoOffset = -1
