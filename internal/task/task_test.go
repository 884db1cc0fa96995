package task

import (
	"errors"
	"runtime"
	"testing"
)

var errExited = errors.New("exited")

func TestAbandonedTaskKeepsItsResult(t *testing.T) {
	release, stop := make(chan struct{}), make(chan struct{})
	close(stop)
	task := Start(errExited, func() (int, error) {
		<-release
		return 7, nil
	})

	if task.Wait(stop) {
		t.Fatal("Wait() = true while the function blocks, want false")
	}
	close(release)
	task.Wait(nil)

	for range 100 {
		if ended := task.Wait(stop); !ended || task.Value != 7 || task.Err != nil {
			t.Fatalf("Wait() = %v with the results %d, %v; want true with 7, nil", ended, task.Value, task.Err)
		}
	}
}

func TestGoexitEndsTheTask(t *testing.T) {
	task := Start(errExited, func() (int, error) {
		runtime.Goexit()
		return 0, nil
	})

	task.Wait(nil)

	if !errors.Is(task.Err, errExited) {
		t.Errorf("Err = %v, want %v", task.Err, errExited)
	}
}
