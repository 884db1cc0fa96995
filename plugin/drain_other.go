//go:build !unix

package plugin

import "os"

func readBuffered(*os.File, []byte) int { return 0 }
