package process

import (
	"bytes"
	"runtime"
)

// GoroutineID identifies the calling goroutine. Consumer.Seek takes no context,
// so this id is the only way to find out which record's handler called Seek.
func GoroutineID() string {
	var trace [32]byte // begins with "goroutine 17 ["
	id, _, _ := bytes.Cut(trace[:runtime.Stack(trace[:], false)], []byte("["))
	return string(id)
}
