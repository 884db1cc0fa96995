package main

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

// patience is the timeout for a member to leave the group.
const patience = time.Minute

// A processMember is a member in a child process. It leaves when its stdin
// closes, and writes a line for each event:
//
//	D partition offset µs   a record was delivered
//	A, R or L partitions    partitions were assigned, revoked or lost
//	S                       a commit was sent
//	C [error]               that commit completed
//	F error                 an automatic commit failed
//	G generation            the member is in this generation
type processMember struct {
	*member
	process subprocess.Process
	stderr  bytes.Buffer
}

// startProcess starts cmd as a group member. cmd.Stdin and cmd.Stdout must be
// unset.
func startProcess(cmd *exec.Cmd, m *member) (running, error) {
	p := &processMember{member: m}
	cmd.Stderr = &p.stderr
	p.process = subprocess.Process{Cmd: cmd, OnLine: p.forward, OnUnexpectedExit: func(err error) {
		m.fail(errors.Join(errors.New("its process has ended"), p.explain(err)))
	}}
	if err := p.process.Start(); err != nil {
		return running{}, err
	}
	return running{stop: func() error { return p.explain(p.process.Stop(patience)) }, kill: p.process.Kill}, nil
}

// explain adds the standard error of the exited process to err, unless err is
// nil.
func (p *processMember) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("its process: %w: %s", err, bytes.TrimSpace(p.stderr.Bytes()))
}

// forward passes on the event in a line of the process's output.
func (p *processMember) forward(line string) {
	what, rest, _ := strings.Cut(line, " ")
	switch what {
	case "S":
		p.committing()
	case "C":
		if rest == "" {
			p.committed(nil)
		} else {
			p.committed(errors.New(rest))
		}
	case "F":
		p.commitFailed(errors.New(rest))
	default:
		p.numbers(what, rest)
	}
}

// numbers forwards an event whose fields are numbers. It ignores an incomplete
// line, which a killed process may leave.
func (p *processMember) numbers(what, rest string) {
	var list []int64
	for _, field := range strings.Fields(rest) {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			p.misunderstood(what, rest)
			return
		}
		list = append(list, n)
	}
	partitions := make([]int32, len(list))
	for i, n := range list {
		partitions[i] = int32(n)
	}
	switch {
	case what == "D" && len(list) == 3:
		p.deliverAt(partitions[0], list[1], time.UnixMicro(list[2]))
	case what == "G" && len(list) == 1:
		p.generation(partitions[0])
	case what == "A":
		p.assign(partitions...)
	case what == "R", what == "L":
		p.gone(partitions...)
	default:
		p.misunderstood(what, rest)
	}
}

func (p *processMember) misunderstood(what, rest string) {
	if !p.process.Stopping() {
		p.fail(fmt.Errorf("its process said %s %s", what, rest))
	}
}
