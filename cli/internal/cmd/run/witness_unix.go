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

// witnessScript traps the signals given as arguments, and prints a signal's
// number when it arrives. It also prints 0 for each line of input. The loop
// retries if a signal interrupts the shell's read.
const witnessScript = `for s; do trap "echo $s; again=1" "$s"; done
while again=; read -r _ && echo 0 || [ "$again" ]; do :; done`

// signalSpread is how long a supervisor may take to signal all processes of a
// service one by one, as systemd does.
const signalSpread = 20 * time.Millisecond

// A witness is a helper shell that detects signals sent to the whole process
// group. The shell, this process and the program share one process group. A
// signal that reaches the shell has therefore also reached the program. A
// separate process group for the program would not work: SIGKILL and job
// control would miss the program, and systemd would still signal it directly.
type witness struct {
	cmd  *exec.Cmd
	in   io.Writer
	out  *os.File
	read *bufio.Reader
	seen map[os.Signal]int // signals that the witness received and this process has yet to handle
}

// startWitness starts the witness shell. If the shell cannot be started, the
// returned witness never reports a signal.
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

// update adds the signals that the witness has received to w.seen. Once the
// witness fails to respond, update always returns false.
func (w *witness) update() bool {
	if w.in == nil {
		return false
	}
	_ = w.out.SetReadDeadline(time.Now().Add(time.Second))
	// The shell runs traps only between commands. Request two replies, so that
	// every pending trap has run before the second reply arrives.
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
