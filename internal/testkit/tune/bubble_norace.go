//go:build !race

package tune

// limitProcessors is needed only with the race detector.
func limitProcessors() (restore func()) { return func() {} }
