package demo

import (
	"time"

	"golang.org/x/sys/windows"
)

// readable reports whether input arrives on fd within the given time.
func readable(fd uintptr, wait time.Duration) (bool, error) {
	event, err := windows.WaitForSingleObject(windows.Handle(fd), uint32(wait.Milliseconds()))
	return err == nil && event == windows.WAIT_OBJECT_0, err
}
