// Package memberid describes the UUID in a classic member ID. A broker forms
// that ID from the client ID or the instance ID, a dash and a random UUID.
package memberid

import (
	"fmt"
	"math/rand/v2"
)

// UUID is a regular expression for a UUID in lower case. It has no submatches.
const UUID = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`

// DrawUUID returns random digits in the form of a UUID. Unlike package uuid, it
// takes them from a seeded source, so that the caller's results are repeatable.
func DrawUUID(random *rand.Rand) string {
	return fmt.Sprintf("%08x-%04x-%04x-%04x-%012x",
		random.Uint32(), random.IntN(1<<16), random.IntN(1<<16), random.IntN(1<<16), random.Int64N(1<<48))
}
