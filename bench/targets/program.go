package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

const programRuns = 5

// A program is assignctl in a folder of its own, to be run as its users do.
type program struct{ dir string }

func buildProgram(ctx context.Context) (*program, error) {
	dir, err := os.MkdirTemp("", "targets")
	if err != nil {
		return nil, err
	}
	p := &program{dir}
	build := exec.CommandContext(ctx, "go", "build", "-o", p.path("assignctl"), "./cmd/assignctl")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		p.remove()
		return nil, fmt.Errorf("building assignctl: %w", err)
	}
	return p, nil
}

func (p *program) path(name string) string { return filepath.Join(p.dir, name) }

func (p *program) remove() { _ = os.RemoveAll(p.dir) } // temporary files

// time runs it several times, and returns the median time and the most memory, in bytes.
func (p *program) time(ctx context.Context, args ...string) (took time.Duration, memory int64, err error) {
	var times []time.Duration
	for range programRuns {
		out, err := os.Create(p.path("out"))
		if err != nil {
			return 0, 0, err
		}
		cmd := exec.CommandContext(ctx, p.path("assignctl"), args...)
		cmd.Stdout, cmd.Stderr = out, os.Stderr
		started := time.Now()
		err = cmd.Run()
		times = append(times, time.Since(started))
		if err = errors.Join(err, out.Close()); err != nil {
			return 0, 0, fmt.Errorf("assignctl %q: %w", args, err)
		}
		memory = max(memory, peak(cmd.ProcessState))
	}
	slices.Sort(times)
	return times[programRuns/2], memory, nil
}

// printed checks that the last output is whole JSON that has a key so many times, and returns its size. It does not hold it: a process is born with
// the size of its parent, and its own peak cannot be told from that.
func (p *program) printed(key string, want int) (size int64, err error) {
	out, err := os.Open(p.path("out"))
	if err != nil {
		return 0, err
	}
	defer out.Close() //nolint:errcheck // only read
	got := 0
	for d := json.NewDecoder(bufio.NewReaderSize(out, 1<<20)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, fmt.Errorf("what assignctl printed: %w", err)
		}
		if token == key {
			got++
		}
	}
	if got != want {
		return 0, fmt.Errorf("assignctl printed %q %d times, want %d", key, got, want)
	}
	return out.Seek(0, io.SeekEnd)
}

// processTable prints what a whole process took beside what it may take, and returns 1 if that was more.
func processTable(w io.Writer, shape string, took, mayTake time.Duration, memory, mayHave, output int64) (missed int) {
	if took > mayTake || memory > mayHave {
		missed = 1
	}
	fmt.Fprintf(w, `| shape | to reach | median of %d | most memory | output | reached |
|---|---|---|---|---|---|
| %s | ≤ %v, ≤ %d MB | %.2f s | %d MB | %d MB | %s |
`, programRuns, shape, mayTake, mayHave/1e6, took.Seconds(), memory/1e6, output/1e6, yes(missed == 0))
	return missed
}
