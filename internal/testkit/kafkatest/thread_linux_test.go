package kafkatest

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// A broker must survive the exit of the OS thread that asked for its start.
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
	group(cmd)
	b := &broker{dir: t.TempDir()}
	t.Cleanup(b.kill)
	thread := onLockedThread(func() { err = b.run(cmd) })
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
		t.Errorf("it has answered %q, %v", line, err)
	}
}

// onLockedThread runs f on a thread that exits afterwards, and returns the
// thread's id.
func onLockedThread(f func()) int {
	thread := make(chan int)
	go func() {
		runtime.LockOSThread()
		if id := syscall.Gettid(); id != syscall.Getpid() {
			f()
			thread <- id
			return
		}
		thread <- onLockedThread(f) // the main thread never exits, so keep it locked and use another
	}()
	return <-thread
}
