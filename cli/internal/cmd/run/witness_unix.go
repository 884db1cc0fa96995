//go:build unix

package run

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// witnessScript prints the number of each signal in its arguments that it
// receives, and 0 for each line of input. A signal can interrupt read.
const witnessScript = `for s; do trap "echo $s; again=1" "$s"; done
while again=; read -r _ && echo 0 || [ "$again" ]; do :; done`

// signalSpread is how long a supervisor may take to signal all processes of a
// service one by one, as systemd does.
const signalSpread = 20 * time.Millisecond

// A witness is a shell in the process group of this process and the program.
// Nobody signals it alone, so a signal that it receives has also reached the
// program. A process group of the program's own would not do: SIGKILL and job
// control would no longer reach the program, and systemd would still signal it.
type witness struct {
	cmd  *exec.Cmd
	in   io.Writer
	out  *os.File
	read *bufio.Reader
	seen map[os.Signal]int // received, and not yet matched with one of this process
}

// startWitness returns a witness that never sees a signal if there is no shell.
func startWitness(signals []os.Signal) *witness {
	w := &witness{cmd: exec.Command("/bin/sh", "-c", witnessScript, "signal-witness"), seen: map[os.Signal]int{}}
	w.cmd.Dir, w.cmd.Env = "/", []string{}
	for _, sig := range signals {
		w.cmd.Args = append(w.cmd.Args, fmt.Sprintf("%d", sig))
	}
	out, far, err := os.Pipe()
	if err != nil {
		return w
	}
	defer func() { _ = far.Close() }()
	w.out, w.read, w.cmd.Stdout = out, bufio.NewReader(out), far
	if in, err := w.cmd.StdinPipe(); err == nil && w.cmd.Start() == nil {
		w.in = in
		w.update() // waits until the traps are set
	}
	return w
}

// update adds to seen the signals that the witness has received. It reports
// false if the witness does not respond, and then no longer asks it.
func (w *witness) update() bool {
	if w.in == nil {
		return false
	}
	_ = w.out.SetReadDeadline(time.Now().Add(time.Second))
	// The shell runs a pending trap between two commands, at the latest before
	// the second reply.
	_, err := io.WriteString(w.in, "\n\n")
	for replies := 0; err == nil && replies < 2; {
		var n int
		if _, err = fmt.Fscanln(w.read, &n); n == 0 {
			replies++
		}
		w.seen[syscall.Signal(n)]++
	}
	if err != nil {
		w.in = nil
	}
	return err == nil
}

func (w *witness) stop() {
	if w.cmd.Process != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
	_ = w.out.Close()
}
