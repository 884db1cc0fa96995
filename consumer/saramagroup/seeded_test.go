package saramagroup_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var (
	seededFirst = flag.Uint64("seeded.first", 1, "the first seed of TestSeeded")
	seededCount = flag.Int("seeded.count", 0, "the number of seeds of TestSeeded; 0 selects the default")
	seededSelf  = flag.Bool("seeded.self", false, "compare Sarama with itself, to check that scripts are deterministic")
)

// seededAtOnce is the number of seeds that run at once. They mostly wait.
const seededAtOnce = 48

// TestSeeded plays random scripts on Sarama's group and on each mode of ours,
// and compares what the program sees. Ours runs on virtual time. The allowed
// differences are in seeded_safer_test.go.
func TestSeeded(t *testing.T) {
	t.Parallel()
	count := tune.Cases(4 * seededAtOnce)
	if testing.Short() || tune.IsSample() {
		count = 5 // some later seeds wait for many seconds
	}
	if *seededCount > 0 {
		count = *seededCount
	}
	var running sync.WaitGroup
	slots := make(chan struct{}, seededAtOnce)
	for i := range uint64(count) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			script := drawSeededScript(*seededFirst + i)
			t.Run(strconv.FormatUint(script.seed, 10), script.compare)
		})
	}
	running.Wait()
}

// compare fails if a mode of ours differs from Sarama.
func (s *seededScript) compare(t *testing.T) {
	control := s.playOnSarama(t)
	if *seededSelf {
		s.report(t, map[string][]string{s.playOnSarama(t).differences(control): {"Sarama again"}})
		return
	}
	found := map[string][]string{}
	for _, mode := range slices.Sorted(maps.Keys(seededModes)) {
		run := newSeededRun(s, seededModes[mode])
		embeddedtest.Virtual(t, run.play)
		text := run.result.differences(control)
		found[text] = append(found[text], mode)
	}
	s.report(t, found)
}

var seededModes = map[string]*saramagroup.Options{
	"default":   {},
	"HandOver":  {HandOver: true},
	"Assignors": {Assignors: []strategy.Assignor{sticky.Assignor{}}},
}

func (s *seededScript) playOnSarama(t *testing.T) seededNotes {
	run := newSeededRun(s, nil)
	t.Run("control", run.play)
	return run.result
}

// report prints each description of differences once, with the modes that have
// it. It also prints the script.
func (s *seededScript) report(t *testing.T, found map[string][]string) {
	delete(found, "")
	for _, text := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s:%s", strings.Join(found[text], ", "), text)
	}
	if t.Failed() || *seededCount == 1 {
		t.Log(s)
	}
	if t.Failed() {
		flags := fmt.Sprintf("-seeded.first %d -seeded.count 1", s.seed)
		if *seededSelf {
			flags += " -seeded.self"
		}
		t.Log("replay: go test ./consumer/saramagroup -run TestSeeded", flags)
	}
}

// seededNotes holds what a run has seen. The lines of one subject have an order
// that the script determines.
type seededNotes map[string][]string

// seededShown limits the subjects that a failure shows, except in a replay.
const seededShown = 3

// differences describes the first differing line of each subject. It stops
// after the first round that differs, as the later ones depend on it. A blocked
// run always differs, even from a blocked control.
func (n seededNotes) differences(control seededNotes) string {
	all := seededNotes{}
	maps.Copy(all, control)
	maps.Copy(all, n)
	var found []string
	failed := ""
	for _, subject := range slices.Sorted(maps.Keys(all)) {
		round, name, _ := strings.Cut(subject, ", ")
		if failed != "" && round != failed {
			break
		}
		ours := slices.Concat(n[subject], []string{"nothing more"})
		theirs := slices.Concat(control[subject], []string{"nothing more"})
		if slices.Equal(ours, theirs) && name != seededBlocked {
			continue
		}
		failed = round
		cutShort := n[round+", "+seededBlocked] != nil && !strings.HasPrefix(name, "claim")
		i := 0
		for name != seededBlocked && ours[i] == theirs[i] {
			i++
		}
		if cutShort && i == len(n[subject]) {
			continue
		}
		text := fmt.Sprintf("\n%s, line %d:\n  Sarama: %s\n  ours:   %s", subject, i+1, theirs[i], ours[i])
		found = append(found, text)
	}
	if len(found) > seededShown && *seededCount != 1 {
		found = append(found[:seededShown], fmt.Sprintf("\nand %d more", len(found)-seededShown))
	}
	return strings.Join(found, "")
}

func describeSeededRecord(m *sarama.ConsumerMessage) string {
	field := func(b []byte) string {
		if b == nil {
			return "nil"
		}
		return fmt.Sprintf("%q", b)
	}
	fields := []string{fmt.Sprintf("record %s/%d@%d, key %s, value %s, time %v",
		m.Topic, m.Partition, m.Offset, field(m.Key), field(m.Value), m.Timestamp)}
	if !m.BlockTimestamp.IsZero() {
		fields = append(fields, fmt.Sprint("block time ", m.BlockTimestamp))
	}
	for _, h := range m.Headers {
		fields = append(fields, field(h.Key)+"="+field(h.Value))
	}
	return strings.Join(fields, ", ")
}

// describeSeededError returns what errors.Is and errors.As find in an error. It
// leaves out the partition where timing decides which one fails first.
func describeSeededError(err error) string {
	if err == nil {
		return "nil"
	}
	wrapper, wrapped := errors.AsType[*sarama.ConsumerError](err)
	code, refused := errors.AsType[sarama.KError](err)
	switch {
	case refused && wrapped:
		return fmt.Sprintf("ConsumerError with code %d", int16(code))
	case refused:
		return fmt.Sprintf("code %d", int16(code))
	case errors.Is(err, sarama.ErrClosedClient):
		return sarama.ErrClosedClient.Error()
	case wrapped:
		cause := describeSeededError(wrapper.Err)
		return fmt.Sprintf("ConsumerError of %s/%d: %s", wrapper.Topic, wrapper.Partition, cause)
	}
	for _, known := range []error{errSeededSetup, errSeededClaim, errSeededCleanup, context.Canceled} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	return err.Error()
}
