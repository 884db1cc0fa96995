//go:build !race

package tune

const race = false
