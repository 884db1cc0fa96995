//go:build !unix

package process

import "os"

func readBuffered(*os.File, []byte) int { return 0 }
