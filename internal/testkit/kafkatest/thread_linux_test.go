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

// A broker outlives the thread of who has started it: that of a goroutine which has locked it ends with that goroutine.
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

// onLockedThread runs f on a thread that ends then, and returns its number.
func onLockedThread(f func()) int {
	thread := make(chan int)
	go func() {
		runtime.LockOSThread()
		if id := syscall.Gettid(); id != syscall.Getpid() {
			f()
			thread <- id
			return
		}
		thread <- onLockedThread(f) // a process's first thread does not end: another one, while this one is locked
	}()
	return <-thread
}
