package plugin

import "time"

// patience is a timeout that is long enough not to expire, even on a busy
// machine.
const patience = 30 * time.Second
