//go:build !unix

package meter

import "time"

// processTime returns 0, as the CPU time is unknown on this system.
func processTime() time.Duration { return 0 }
