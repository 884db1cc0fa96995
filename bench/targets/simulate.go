package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

const (
	simulateTime   = 2 * time.Second
	simulateMemory = 500e6
)

// scenario has 100 events that come and go in a group of 100 topics × 1,000 partitions × 1,000 members.
func scenario() []byte {
	var b bytes.Buffer
	b.WriteString("topics:\n")
	for i := range 100 {
		fmt.Fprintf(&b, "  topic-%03d: 1000\n", i)
	}
	b.WriteString("members: 1000\nevents:\n")
	for i := range 50 {
		fmt.Fprintf(&b, "  - join: extra-%d\n  - leave: member-%d\n", i, i*17+1)
	}
	return b.Bytes()
}

// simulate runs the command as its users do.
func simulate(ctx context.Context, w io.Writer) (missed int, err error) {
	p, err := buildProgram(ctx)
	if err != nil {
		return 0, err
	}
	defer p.remove()
	if err := os.WriteFile(p.path("scenario.yaml"), scenario(), 0o600); err != nil {
		return 0, err
	}
	took, memory, err := p.time(ctx, "simulate", p.path("scenario.yaml"), "--strategy", "sticky", "-o", "json")
	if err != nil {
		return 0, err
	}
	size, err := p.printed("event", 101)
	if err != nil {
		return 0, err
	}
	return processTable(w, "100 events, 100 topics × 1,000 partitions × 1,000 members, -o json", took, simulateTime, memory, simulateMemory, size), nil
}
