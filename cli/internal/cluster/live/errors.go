package live

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
)

// The kinds of [GroupError].
var (
	// ErrNoGroup means that the group does not exist or is hidden from the
	// user.
	ErrNoGroup = errors.New("no such group")
	// ErrRebalancing means that a rebalance outlasted [Options.Wait].
	ErrRebalancing = errors.New("the group is rebalancing")
	// ErrNotConsumers means that the group is not a consumer group, but for
	// example a Kafka Connect group.
	ErrNotConsumers = errors.New("not a consumer group")
)

// A GroupError says why a group cannot be shown.
type GroupError struct {
	Group string
	State string // for ErrRebalancing: the last state seen
	Kind  error  // one of the errors above
	Text  string
}

func (e *GroupError) Error() string { return fmt.Sprintf("group %q %s", e.Group, e.Text) }

// Unwrap returns Kind.
func (e *GroupError) Unwrap() error { return e.Kind }

// maxNamed limits the number of group names listed in an error message.
const maxNamed = 10

func noGroup(name string, others []string) error {
	e := &GroupError{Group: name, Kind: ErrNoGroup, Text: "does not exist"}
	if len(others) == 0 {
		e.Text += "; the cluster has no groups that you are authorized to describe"
		return e
	}
	if near := suggest.Nearest(name, others); near != "" {
		e.Text += fmt.Sprintf("; did you mean %q?", near)
	}
	shown := slices.Sorted(slices.Values(others))
	for i := range shown {
		shown[i] = quoteOdd(shown[i])
	}
	list := words.List(shown, maxNamed)
	if strings.HasSuffix(e.Text, "?") {
		e.Text += " Available groups: " + list
	} else {
		e.Text += "; available groups: " + list
	}
	return e
}

// quoteOdd quotes a name that contains unusual characters.
func quoteOdd(name string) string {
	odd := func(r rune) bool {
		return r <= ' ' || r > '~' || r == ',' || r == '"'
	}
	if name == "" || strings.ContainsFunc(name, odd) {
		return fmt.Sprintf("%q", name)
	}
	return name
}

// Rebalancing is the error for a group that was still rebalancing after a wait.
func Rebalancing(name, state string, waited time.Duration) error {
	text := "is rebalancing (" + state + ")"
	if waited > 0 {
		text += fmt.Sprintf(" and did not become stable within %s", waited)
	}
	return &GroupError{Group: name, State: state, Kind: ErrRebalancing, Text: text + "; try again in a moment"}
}

func notConsumers(name, what string) error {
	return &GroupError{Group: name, Kind: ErrNotConsumers,
		Text: fmt.Sprintf("is of type %q, not a consumer group", what)}
}
