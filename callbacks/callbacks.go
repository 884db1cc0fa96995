package callbacks

// The interface requires all three methods. If methods were looked up at run
// time, a mistyped one would be ignored silently.

// Callbacks combines the three callbacks that a consumer calls. To implement
// only some of them, use [Funcs]:
//
//	callbacks.Funcs{OnRevoke: flusher.Revoked}
type Callbacks interface {
	OnAssign
	OnRevoke
	OnLost
}
