package server

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

// The server must survive the exit of the caller's thread.
func TestRunOutlivesThread(t *testing.T) {
	cmd := exec.Command("cat")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.SysProcAttr = childAttr()

	// Start the process from a thread, and wait until that thread is gone.
	ended := make(chan struct{})
	thread := onLockedThread(func() { err = subprocess.StartOnThread(cmd, func() { close(ended) }) })
	if err != nil {
		t.Fatal(err)
	}
	for task := fmt.Sprintf("/proc/self/task/%d", thread); err == nil; _, err = os.Stat(task) {
		time.Sleep(time.Millisecond)
	}

	if _, err := in.Write([]byte("still here\n")); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "still here\n" {
		t.Errorf("cat printed %q, %v, want its input", line, err)
	}

	if err := in.Close(); err != nil {
		t.Error(err)
	}
	<-ended
}

// onLockedThread runs f on a thread that then exits, and returns its id.
func onLockedThread(f func()) int {
	thread := make(chan int)
	go func() {
		runtime.LockOSThread()
		if id := syscall.Gettid(); id != syscall.Getpid() {
			f()
			thread <- id
			return
		}
		thread <- onLockedThread(f) // the main thread never exits, so use another
	}()
	return <-thread
}
