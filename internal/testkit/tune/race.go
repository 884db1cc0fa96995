//go:build race

package tune

const race = true
