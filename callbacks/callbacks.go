package callbacks

// Callbacks combines the three callbacks that a consumer calls. To implement
// only some of them, use [Funcs]:
//
//	callbacks.Funcs{OnAssign: jobs.Assigned, OnRevoke: jobs.Revoked}
//
// The interface requires all three methods. If methods were looked up at run
// time, a mistyped one would be ignored silently.
type Callbacks interface {
	OnAssign
	OnRevoke
	OnLost
}
