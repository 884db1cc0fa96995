package suggest

import (
	"fmt"
	"time"
)

// Unit returns advice, beginning with a semicolon, for a duration that looks
// like a bare number of seconds or milliseconds. Otherwise it returns "".
func Unit(d time.Duration) string {
	if d <= 0 || d >= time.Millisecond {
		return ""
	}
	unit := "Second"
	if d >= 500 {
		unit = "Millisecond"
	}
	return fmt.Sprintf("; write a unit, as in %d * time.%s", d, unit)
}
