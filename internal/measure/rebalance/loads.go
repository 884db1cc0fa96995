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
	"runtime"
	"runtime/pprof"
	"time"
)

// A load describes the records that a child process reads in a CPU measurement.
type load struct {
	Reader     string
	Brokers    []string
	Topic      string
	Group      string
	Partitions int32
	Each       int64 // records per partition
	Size       int   // bytes per value
	Zstd       bool
	Run        int64 // records that are produced to one partition in a row; 0 means 1

	LiveHeap  int    // bytes that the process keeps alive beside the client
	FromFirst bool   // throughput is timed from the first record, not from the start
	Profile   string // file for a CPU profile, if any

	// If Rate is set, there is no backlog, and the reader starts at the end of
	// the log. Records then have a key and a [stamp], so that latency and loss
	// can be measured. Measuring starts WarmUp after every partition's first
	// record, and lasts for Window.
	Rate   int // records a second
	WarmUp time.Duration
	Window time.Duration
	// Memory selects a [slowHandler] and a memory limit.
	Memory bool
	// Keyed records of a backlog have a key, and numbers for a [keyOrder].
	Keyed bool
}

// copies describes the topic to which a transactional reader writes.
func (l *load) copies() load {
	if l.Keyed {
		return load{Brokers: l.Brokers, Topic: l.Topic + "-copies", Partitions: l.Partitions}
	}
	return load{Brokers: l.Brokers, Topic: "copies", Partitions: 8}
}

const (
	loadPatience = 2 * time.Minute
	memoryLimit  = "256MiB" // the GOMEMLIMIT with which memory is measured
)

// A usage holds the measurements of one reader in one round.
type usage struct {
	Took    time.Duration
	Records int64
	CPU     time.Duration
	Latency latency // zero unless the load has a Rate
	Peak    float64 // resident MiB; 0 unless memory is measured
}

// cpu returns the nanoseconds of CPU time per record.
func (u usage) cpu() float64 { return float64(u.CPU.Nanoseconds()) / float64(u.Records) }

// rate returns the records per second.
func (u usage) rate() float64 { return float64(u.Records) / u.Took.Seconds() }

func (u usage) String() string {
	text := fmt.Sprintf("%.0f ns a record, %.0f records/s", u.cpu(), u.rate())
	if u.Latency.P50 > 0 {
		text += fmt.Sprintf(", p50 %.1f ms, p99 %.1f ms", ms(u.Latency.P50), ms(u.Latency.P99))
	}
	if u.Peak > 0 {
		text += fmt.Sprintf(", %.0f MiB", u.Peak)
	}
	return text
}

// isolate reads a workload's records in a child process. When reading a
// backlog, it measures the whole process's CPU time, and the throughput up to
// the last record. If the workload has a Rate, isolate produces records while
// the child reads.
func isolate(ctx context.Context, workload load) (_ usage, err error) {
	text, err := json.Marshal(workload)
	if err != nil {
		return usage{}, err
	}
	program, err := os.Executable()
	if err != nil {
		return usage{}, err
	}

	if workload.Rate > 0 {
		var stop func() error
		stop, err = startTrickle(ctx, workload)
		if err != nil {
			return usage{}, err
		}
		defer func() { err = errors.Join(err, stop()) }()
	}

	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), childVariable+"="+string(text))
	if workload.Memory && workload.Reader != unlimitedReader {
		cmd.Env = append(cmd.Env, "GOMEMLIMIT="+memoryLimit)
	}
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		return usage{}, errors.Join(ctx.Err(), fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes())))
	}

	var used usage
	if err := json.Unmarshal(out.Bytes(), &used); err != nil {
		return usage{}, fmt.Errorf("the child said %q: %w", &out, err)
	}
	if workload.Rate == 0 {
		used.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	return used, nil
}

// childVariable is the environment variable that passes a [load], as JSON, to a
// child process.
const childVariable = "ASSIGNKIT_REBALANCE_LOAD"

// child runs in a child process. It reads the records that a [load] describes
// and prints the process's resource usage. It exits without closing the client,
// so that shutdown does not count as CPU time.
func child(text string, out io.Writer) error {
	var workload load
	if err := json.Unmarshal([]byte(text), &workload); err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}

	// The live heap stands for a service's other data, which makes garbage
	// collections rarer.
	liveHeap := make([]byte, workload.LiveHeap)
	defer runtime.KeepAlive(liveHeap)
	if workload.Rate > 0 {
		touchHeap(workload.LiveHeap * 3 / 4) // more could start a collection
	}

	if workload.Profile != "" {
		file, err := os.Create(workload.Profile)
		if err == nil {
			err = pprof.StartCPUProfile(file)
		}
		if err != nil {
			return fmt.Errorf("starting the CPU profile: %w", err)
		}
		defer pprof.StopCPUProfile() // the process's exit closes the file
	}

	started := time.Now()
	counts := newTally(workload)
	ended := make(chan error, 1)
	go func() {
		err := readers[workload.Reader](context.Background(), workload, counts)
		ended <- errors.Join(errors.New("the reader has ended"), err)
	}()

	// The measurement waits for records, so it runs in a goroutine too. A
	// failed reader or the timeout can then end the wait.
	go func() {
		used, err := counts.measure(workload, started)
		if err == nil {
			err = json.NewEncoder(out).Encode(used)
		}
		ended <- err
	}()

	select {
	case err := <-ended:
		return err
	case <-time.After(loadPatience):
		return fmt.Errorf("not all records have come in %v", loadPatience)
	}
}

// touchHeap writes to size bytes and frees them. Later allocations then reuse
// mapped pages, as in a long-running service, and cause no page faults.
func touchHeap(size int) {
	runtime.GC()
	runtime.KeepAlive(bytes.Repeat([]byte{1}, size))
	runtime.GC()
}
