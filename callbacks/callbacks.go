package callbacks

// Callbacks combines the three callbacks that a consumer calls. To implement
// only some of them, use [Funcs]:
//
//	callbacks.Funcs{OnRevoke: flusher.Revoked}
type Callbacks interface {
	OnAssign
	OnRevoke
	OnLost
}
