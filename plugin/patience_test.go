package plugin

import "time"

// patience limits waits that must not time out, even on a busy machine.
const patience = 30 * time.Second
