package main

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

//go:embed driver/AssignDriver.java
var driverSource []byte

// A javaLibrary runs Kafka's assignors in a JVM. Call the open method before
// using these assignors. A javaLibrary is not safe for concurrent use.
type javaLibrary struct {
	racks bool // send member and replica racks to the client-side assignors

	classes   string // the directory of the compiled AssignDriver.java
	classPath string
	process   *javaProcess
}

// peers returns Kafka's client assignors and its KIP-848 broker assignors. A
// broker assignor returns the complete target assignment in one round.
func (j *javaLibrary) peers() []Peer {
	var list []Peer
	names := []string{"cooperative-sticky", "sticky", "range", "roundrobin", "server-uniform", "server-range"}
	for _, name := range names {
		list = append(list, Peer{
			Library: "java", Assignor: name, Cooperative: name == "cooperative-sticky", Outside: true,
			Prepare: func(g *strategy.Group) (Call, error) { return j.prepare(name, g) },
		})
	}
	return list
}

// open downloads any missing jars and compiles the driver.
func (j *javaLibrary) open(ctx context.Context) (err error) {
	j.classes, j.classPath, err = kafkatest.Compile(ctx, "AssignDriver.java", driverSource)
	return err
}

// prepare starts the JVM if necessary, and sends it the group.
func (j *javaLibrary) prepare(name string, g *strategy.Group) (Call, error) {
	if j.process == nil {
		p, err := startJava(j.classPath)
		if err != nil {
			return nil, err
		}
		j.process = p
	}
	if err := j.process.group(g, j.racks); err != nil {
		return nil, j.stop(err)
	}
	return func(ctx context.Context) (plan, time.Duration, error) {
		p, took, err := j.process.assign(ctx, name)
		var thrown thrownError
		if err != nil && !errors.As(err, &thrown) {
			err = j.stop(err)
		}
		return p, took, err
	}, nil
}

// stop kills the JVM after a failure, and adds its first line of stderr to err.
func (j *javaLibrary) stop(err error) error {
	stderr := j.process.close()
	j.process = nil
	if stderr == "" || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %s", err, stderr)
}

// close kills the JVM and removes the compiled driver. The jars stay cached.
func (j *javaLibrary) close() {
	if j.process != nil {
		_ = j.process.close()
		j.process = nil
	}
	if j.classes != "" {
		_ = os.RemoveAll(j.classes)
		j.classes = ""
	}
}

// A javaProcess runs driver/AssignDriver.java, which documents the protocol.
type javaProcess struct {
	cmd    *exec.Cmd
	stdin  io.Closer
	out    *bufio.Writer // writes to the JVM's stdin
	in     *bufio.Reader
	stderr bytes.Buffer
	loaded *strategy.Group // the last group sent; groups are immutable
}

// A thrownError is an assignor's exception. The JVM survives it.
type thrownError string

func (e thrownError) Error() string { return string(e) }

// startJava starts a JVM that runs until the close method is called.
func startJava(classpath string) (*javaProcess, error) {
	p := &javaProcess{cmd: exec.Command("java", "-Xmx4096m", "-cp", classpath, "AssignDriver")}
	p.cmd.Stderr = &p.stderr
	stdin, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.stdin = stdin
	p.out = bufio.NewWriterSize(stdin, 1<<16)
	p.in = bufio.NewReaderSize(stdout, 1<<16)
	return p, p.cmd.Start()
}

// close kills the process and returns the first line of its stderr.
func (p *javaProcess) close() string {
	_ = p.stdin.Close()
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
	return firstLine(p.stderr.Bytes())
}

// group sends a group, unless the process already has it.
func (p *javaProcess) group(group *strategy.Group, racks bool) error {
	if p.loaded == group {
		return nil
	}

	out := javaWriter{p.out}
	out.byte('g')

	// Each topic's name is sent once. The rest of the message uses its index.
	topicIndex := make(map[string]int, len(group.Topics))
	out.int(len(group.Topics))
	for i := range group.Topics {
		topicIndex[group.Topics[i].Name] = i
		out.text(group.Topics[i].Name)
		out.int(int(group.Topics[i].Partitions))
	}

	// Likewise, members refer to their subscriptions by index.
	listIndex, lists := subscriptions(group)
	out.int(len(lists))
	for _, list := range lists {
		out.int(len(list))
		for _, name := range list {
			out.int(topicIndex[name])
		}
	}

	out.int(len(group.Members))
	for i := range group.Members {
		member := &group.Members[i]
		out.text(member.ID)
		out.text(member.InstanceID)
		out.int(listIndex[i])
		out.int(int(member.Generation))

		// Owned partitions are one flat list of pairs, preceded by its length.
		count := 0
		for _, tp := range member.Owned {
			count += len(tp.Partitions)
		}
		out.int(count)
		for _, tp := range member.Owned {
			for _, n := range tp.Partitions {
				out.int(topicIndex[tp.Topic])
				out.int(int(n))
			}
		}
	}

	if racks {
		out.racks(group)
	}
	if err := p.out.Flush(); err != nil {
		return fmt.Errorf("sending the group to the Java process: %w", err)
	}
	p.loaded = group
	return nil
}

// subscriptions numbers the distinct topic lists, so that each is sent once.
func subscriptions(g *strategy.Group) (numbers []int, lists [][]string) {
	known := map[string]int{}
	for i := range g.Members {
		key := strings.Join(g.Members[i].Topics, "\x00")
		n, ok := known[key]
		if !ok {
			n = len(lists)
			known[key] = n
			lists = append(lists, g.Members[i].Topics)
		}
		numbers = append(numbers, n)
	}
	return numbers, lists
}

// assign runs the named assignor once. It kills the process if ctx ends.
func (p *javaProcess) assign(ctx context.Context, name string) (plan, time.Duration, error) {
	stop := context.AfterFunc(ctx, func() { _ = p.cmd.Process.Kill() })
	defer stop()
	w := javaWriter{p.out}
	w.byte('a')
	w.text(name)
	err := p.out.Flush()
	var answer plan
	var took time.Duration
	if err == nil {
		answer, took, err = p.readResponse()
	}
	if ctx.Err() != nil {
		return nil, took, ctx.Err()
	}
	return answer, took, err
}

// readResponse reads an assignment and its duration, or an exception.
func (p *javaProcess) readResponse() (plan, time.Duration, error) {
	r := javaReader{r: p.in}
	if r.bytes(1)[0] != 0 && r.err == nil {
		thrown := thrownError(r.text())
		if r.err == nil {
			return nil, 0, thrown
		}
	}
	took := time.Duration(binary.BigEndian.Uint64(r.bytes(8)))
	members := r.int()
	answer := plan{}
	for ; members > 0 && r.err == nil; members-- {
		id := r.text()
		topics := map[string][]int32{}
		for count := r.int(); count > 0 && r.err == nil; count-- {
			topic, n := r.int(), r.int()
			if topic < 0 || topic >= len(p.loaded.Topics) {
				r.fail(errors.New("the answer has a topic that is not in the group"))
				break
			}
			name := p.loaded.Topics[topic].Name
			topics[name] = append(topics[name], int32(n))
		}
		answer[id] = topics
	}
	if r.err != nil {
		return nil, 0, fmt.Errorf("the Java process: %w", r.err)
	}
	return answer, took, nil
}

// javaWriter encodes values for Java's DataInput. Write errors surface when the
// buffer is flushed. Strings must be the same in UTF-8 and in Java's modified
// UTF-8.
type javaWriter struct{ w *bufio.Writer }

func (w javaWriter) byte(b byte) { _ = w.w.WriteByte(b) }

func (w javaWriter) int(n int) {
	_, _ = w.w.Write(binary.BigEndian.AppendUint32(w.w.AvailableBuffer(), uint32(n)))
}

func (w javaWriter) text(s string) {
	_, _ = w.w.Write(binary.BigEndian.AppendUint16(w.w.AvailableBuffer(), uint16(len(s))))
	_, _ = w.w.WriteString(s)
}

// racks sends the racks for the group that was sent last. Every partition must
// have racks.
func (w javaWriter) racks(g *strategy.Group) {
	w.byte('r')
	for i := range g.Topics {
		for _, racks := range g.Topics[i].Racks {
			w.int(len(racks))
			for _, rack := range racks {
				w.text(rack)
			}
		}
	}
	for i := range g.Members {
		w.text(g.Members[i].Rack)
	}
}

// javaReader decodes Java's DataOutput. After an error, it returns zeros.
type javaReader struct {
	r      *bufio.Reader
	err    error
	number [8]byte
}

func (r *javaReader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// bytes reads up to 8 bytes.
func (r *javaReader) bytes(n int) []byte {
	b := r.number[:n]
	if r.err == nil {
		_, r.err = io.ReadFull(r.r, b)
	}
	if r.err != nil {
		clear(b)
	}
	return b
}

func (r *javaReader) int() int { return int(int32(binary.BigEndian.Uint32(r.bytes(4)))) }

func (r *javaReader) text() string {
	b := make([]byte, binary.BigEndian.Uint16(r.bytes(2)))
	if r.err == nil {
		_, r.err = io.ReadFull(r.r, b)
	}
	if r.err != nil {
		return ""
	}
	return string(b)
}
