//go:build unix

package run

import (
	"bufio"
	"errors"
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

// The wait for the witness is counted in polls, so that a stall of this process
// uses up only one of them.
const (
	witnessPoll  = 100 * time.Millisecond
	replyPolls   = 50
	overduePolls = 2 // few, so that a stopped witness does not delay every signal
)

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

	pending int // replies requested and not yet read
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
	w.out = out
	w.read = bufio.NewReader(out)
	w.cmd.Stdout = far
	if in, err := w.cmd.StdinPipe(); err == nil && w.cmd.Start() == nil {
		w.in = in
		w.update() // waits until the traps are set
	}
	return w
}

// update adds the signals that the witness has received to w.seen. It returns
// false while the witness does not respond.
func (w *witness) update() bool {
	if w.in == nil {
		return false
	}
	if w.pending > 0 {
		if !w.receive(overduePolls) {
			return false
		}
		clear(w.seen) // these signals were handled without the witness
	}
	// The shell runs traps only between commands. Request two replies, so that
	// every pending trap has run before the second reply arrives.
	if _, err := io.WriteString(w.in, "\n\n"); err != nil {
		w.in = nil
		return false
	}
	w.pending = 2
	return w.receive(replyPolls)
}

// receive reads signals up to the last pending reply, and reports whether that
// reply arrived. The shell writes whole lines, so a timeout never splits one.
func (w *witness) receive(polls int) bool {
	for w.pending > 0 && polls > 0 {
		_ = w.out.SetReadDeadline(time.Now().Add(witnessPoll))
		var n int
		switch _, err := fmt.Fscanln(w.read, &n); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			polls--
		case err != nil:
			w.in = nil
			return false
		case n == 0:
			w.pending--
		default:
			w.seen[syscall.Signal(n)]++
		}
	}
	return w.pending == 0
}

func (w *witness) stop() {
	if w.cmd.Process != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
	_ = w.out.Close()
}
