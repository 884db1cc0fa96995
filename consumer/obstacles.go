package consumer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// failingTime is how long a record may fail before that counts against
// readiness, unless StuckAfter is shorter.
const failingTime = 10 * time.Second

// obstacles are what keeps a consumer or reader from making progress right now.
// The zero value is empty. It is safe for concurrent use.
type obstacles struct {
	mu  sync.Mutex
	all map[any]obstacle
}

type obstacle struct {
	err  error
	from time.Time // when it starts to count
}

// A commitOf is the key of a partition's failed commit.
type commitOf strategy.TopicPartition

// set notes an obstacle that counts after a grace period. If the key has one
// already, only its error changes.
func (o *obstacles) set(key any, grace time.Duration, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	was, ok := o.all[key]
	if !ok {
		was.from = time.Now().Add(grace)
	}
	if o.all == nil {
		o.all = map[any]obstacle{}
	}
	o.all[key] = obstacle{err, was.from}
}

func (o *obstacles) clear(key any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.all, key)
}

// during notes an obstacle until the returned function is called.
func (o *obstacles) during(grace time.Duration, err error) (over func()) {
	key := new(byte)
	o.set(key, grace, err)
	return func() { o.clear(key) }
}

// committed notes the coordinator's response to a commit. Refusals that are about
// ownership, or about that one commit, are no obstacle.
func (o *obstacles) committed(p strategy.TopicPartition, code wire.Code, err error) {
	if code == wire.None {
		o.clear(commitOf(p))
	} else if code != wire.UnknownMemberID && !errors.Is(err, sarama.ErrOffsetMetadataTooLarge) {
		o.set(commitOf(p), 0, fmt.Errorf("consumer: committing %s failed: %w", name(p), err))
	}
}

// commitPending notes a commit until the returned function is called.
func (o *obstacles) commitPending(grace time.Duration) (answered func()) {
	return o.during(grace, fmt.Errorf("%w for %v", errCommitPending, grace))
}

// call runs code of the application's, which is an obstacle if it takes long.
func (o *obstacles) call(what string, grace time.Duration, f func() error) error {
	defer o.during(grace, fmt.Errorf("consumer: %s has not returned for %v", what, grace))()
	return f()
}

// check returns the obstacles that count, each text once and in order.
func (o *obstacles) check() (errs []error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	byText := map[string]error{}
	for _, is := range o.all {
		if !time.Now().Before(is.from) {
			byText[is.err.Error()] = is.err
		}
	}
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		errs = append(errs, byText[text])
	}
	return errs
}

var errCommitPending = errors.New("consumer: a commit has had no response")

func missingTopic(name string) error {
	return fmt.Errorf("consumer: topic %s does not exist", name)
}
