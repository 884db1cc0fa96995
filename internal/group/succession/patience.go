package succession

import "time"

// NewcomerPatience returns how long a new member waits for a predecessor, from
// its first assignment on.
func NewcomerPatience(closeTimeout time.Duration) time.Duration { return closeTimeout }

// StoppingPatience returns how long a stopping member waits for a successor:
// the first third of its shutdown. The next third is for the hand-over.
func StoppingPatience(closeTimeout time.Duration) time.Duration { return closeTimeout / 3 }
