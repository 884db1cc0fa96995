//go:build !race

package tune

const race = false

// limitProcessors is needed only with the race detector.
func limitProcessors() (restore func()) { return func() {} }
