package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// childVariable is the environment variable that passes a [request], as JSON,
// to a child process. Each child process measures one assignor.
const childVariable = "ASSIGNKIT_PEERS_CHILD"

// exitLate is the exit code of a child whose call has timed out.
const exitLate = 3

type request struct {
	Peer   string
	Case   Case
	Limits limits
}

// runPeer examines a peer in a child process, unless the peer already has its
// own process. The peer's failures are in the result. An error means that the
// peer could not be run, or that ctx ended.
func runPeer(ctx context.Context, p *Peer, c Case, l limits) (Result, error) {
	if !p.Outside {
		return isolate(ctx, request{p.String(), c, l})
	}
	g, err := c.Group(ctx)
	if err != nil {
		return Result{}, err
	}
	result := examine(ctx, p, g, l, nil)
	return result, ctx.Err() // an interrupted result is meaningless
}

func isolate(ctx context.Context, req request) (result Result, err error) {
	text, err := json.Marshal(req)
	if err != nil {
		return result, err
	}
	program, err := os.Executable()
	if err != nil {
		return result, err
	}

	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), childVariable+"="+string(text))
	out, err := cmd.Output()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return result, ctx.Err()
	case exited && exit.ExitCode() == exitLate:
		return Result{Status: Late}, nil
	case exited:
		return Result{Status: Failed, Detail: fmt.Sprintf("%v: %s", err, firstLine(exit.Stderr))}, nil
	case err != nil:
		return result, fmt.Errorf("starting a child process: %w", err)
	}
	err = json.Unmarshal(out, &result)
	return result, err
}

// firstLine returns the start of a process's stderr, where a crash names its
// cause.
func firstLine(stderr []byte) string {
	line, _, _ := strings.Cut(strings.TrimSpace(string(stderr)), "\n")
	return line
}

// runIfChild examines the requested peer, prints the result and exits. In the
// parent process, it returns at once.
func runIfChild(peers []Peer) {
	text := os.Getenv(childVariable)
	if text == "" {
		return
	}
	var req request
	if err := json.Unmarshal([]byte(text), &req); err != nil {
		log.Fatal("reading the request: ", err)
	}
	group, err := req.Case.Group(context.Background())
	if err != nil {
		log.Fatal("making the group: ", err)
	}

	// The other libraries take no context, so only an exit ends a slow call.
	i := slices.IndexFunc(peers, func(p Peer) bool { return p.String() == req.Peer })
	result := examine(context.Background(), &peers[i], group, req.Limits, func() { os.Exit(exitLate) })
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal("writing the result: ", err)
	}
	os.Exit(0)
}
