package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/metrics"
	"strings"
	"sync"
	"time"
)

// childVariable is the environment variable that marks a child process. Each
// child process measures one assignor.
const childVariable = "ASSIGNKIT_PEERS_CHILD"

func isChild() bool { return os.Getenv(childVariable) != "" }

// A request is the JSON line that a child reads from stdin.
type request struct {
	Peer   string `json:"peer"`
	Case   Case   `json:"case"`
	Limits limits `json:"limits"`
}

// A message is a JSON line from a child. It marks the start or end of a call,
// or carries the final result.
type message struct {
	Calling *bool   `json:"calling,omitempty"`
	Result  *Result `json:"result,omitempty"`
}

// child is the main function of a child process. It measures one assignor and
// returns the exit code.
func child(in io.Reader, out io.Writer, peers []Peer) int {
	var req request
	decoder := json.NewDecoder(in)
	if err := decoder.Decode(&req); err != nil {
		fmt.Fprintln(os.Stderr, "reading the request:", err)
		return exitUsage
	}

	// The parent keeps the pipe open for as long as it lives, so the child
	// does not outlive it.
	go func() {
		_, _ = io.Copy(io.Discard, in)
		os.Exit(exitFailed)
	}()

	var writing sync.Mutex // watchMemory sends concurrently
	send := func(m message) {
		writing.Lock()
		defer writing.Unlock()
		if json.NewEncoder(out).Encode(m) != nil {
			os.Exit(exitFailed) // the parent has exited
		}
	}

	for i := range peers {
		peer := &peers[i]
		if peer.String() != req.Peer {
			continue
		}

		group, err := req.Case.Group(context.Background())
		if err != nil {
			fmt.Fprintln(os.Stderr, "making the group:", err)
			return exitFailed
		}

		go watchMemory(req.Limits.Megabytes, func() {
			err := memoryError(req.Limits.Megabytes)
			send(message{Result: &Result{
				Library: peer.Library, Assignor: peer.Assignor, Status: Memory, Detail: err.Error(),
			}})
			os.Exit(exitOK)
		})

		// The parent enforces the time limit, so it must know when a call runs.
		reportCalling := func(on bool) { send(message{Calling: &on}) }
		result := examine(context.Background(), peer, group, req.Limits, reportCalling)
		send(message{Result: &result})
		return exitOK
	}

	fmt.Fprintf(os.Stderr, "there is no peer %s\n", req.Peer)
	return exitUsage
}

func memoryError(megabytes int) error {
	return fmt.Errorf("%w: more than %d MB; -memory allows more", errMemory, megabytes)
}

// watchMemory calls the callback once if the process exceeds the memory limit.
func watchMemory(megabytes int, exceeded func()) {
	sample := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	for range time.Tick(50 * time.Millisecond) {
		metrics.Read(sample)
		if (sample[0].Value.Uint64()-sample[1].Value.Uint64())>>20 > uint64(megabytes) {
			exceeded()
			return
		}
	}
}

// errLate is the cancellation cause that distinguishes a peer's timeout from an
// interrupted run.
var errLate = errors.New("late")

// isolate examines a peer in a child process, and kills the child if a call
// times out. The peer's failures are in the result. An error means that the
// child could not start, or that ctx ended.
func isolate(ctx context.Context, peer *Peer, c Case, allowed limits) (Result, error) {
	result := Result{Library: peer.Library, Assignor: peer.Assignor}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	req, err := json.Marshal(request{Peer: peer.String(), Case: c, Limits: allowed})
	if err != nil {
		return result, err
	}
	program, err := os.Executable()
	if err != nil {
		return result, err
	}

	cmd := exec.CommandContext(ctx, program) // killed when ctx ends
	cmd.Env = append(os.Environ(), childVariable+"=1", "GOTRACEBACK=single")
	var stderr firstBytes
	cmd.Stderr = &stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return result, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return result, err
	}
	if err := cmd.Start(); err != nil {
		return result, fmt.Errorf("starting a child process: %w", err)
	}

	// The child exits when its input closes, so that stays open until the
	// result has arrived.
	req = append(req, '\n')
	_, sendErr := in.Write(req)
	reported := listen(out, allowed.Time, cancel)
	_ = in.Close()
	waitErr := cmd.Wait()

	// A timeout also cancels ctx, so look for it before a cancellation by the
	// caller.
	switch {
	case reported != nil:
		return *reported, nil
	case errors.Is(context.Cause(ctx), errLate):
		result.Status, result.Detail = Late, timeoutDetail(allowed)
	case ctx.Err() != nil:
		return result, ctx.Err()
	default:
		result.Status, result.Detail = Panicked, stderr.line(errors.Join(sendErr, waitErr))
	}
	return result, nil
}

// listen reads a child's messages until the result arrives or the child exits.
// It calls cancel if an assignor call exceeds limit.
func listen(out io.Reader, limit time.Duration, cancel context.CancelCauseFunc) *Result {
	late := time.AfterFunc(limit, func() { cancel(errLate) })
	late.Stop()
	defer late.Stop()
	for d := json.NewDecoder(out); ; {
		var m message
		if d.Decode(&m) != nil {
			return nil
		}
		switch {
		case m.Result != nil:
			return m.Result
		case m.Calling != nil && *m.Calling:
			late.Reset(limit)
		default:
			late.Stop()
		}
	}
}

// firstBytes keeps the start of a process's stderr, where a crash names its
// cause.
type firstBytes struct{ kept bytes.Buffer }

func (f *firstBytes) Write(b []byte) (int, error) {
	const most = 4096
	f.kept.Write(b[:min(len(b), most-f.kept.Len())])
	return len(b), nil
}

// line returns the first line written, or else err's message.
func (f *firstBytes) line(err error) string {
	if text, _, _ := strings.Cut(strings.TrimSpace(f.kept.String()), "\n"); text != "" {
		return text
	}
	if err != nil {
		return err.Error()
	}
	return "its process ended without a result"
}
