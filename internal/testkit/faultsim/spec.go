package faultsim

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Spec configures a process.
type Spec struct {
	Name, Instance string
	Offers         []string      // assignor names; cooperative-sticky if empty
	Topics         []string      // the subscription; defaults to all topics created before the process starts
	Pattern        bool          // subscribe only to the Topics that appear in the process's metadata
	Callback       time.Duration // how long each callback takes; defaults to 1 ms
	Seed           uint64
	FailAssign     bool
	Drain          bool          // the process asks for no partitions from the start
	Plan           time.Duration // how long the assignor's first run takes
	FailPlan       bool          // the assignor returns an error
	TopicInterval  time.Duration // the time between metadata refreshes; defaults to 500 ms
	Garbage        bool          // the JoinGroup metadata is corrupt
	HandOver       bool          // the process uses announcements of upcoming partition moves
	Prepare        time.Duration // the longest duration of OnPrepare; 0 disables the callback
	Rack           string
	Revision       string
	Capacity       int32
	Gather         time.Duration // how long the process collects metadata changes before rejoining
	First          time.Duration // how long a join waits for a metadata refresh
	Denied         bool          // the process lacks the ACL to describe the group
	Throttle       time.Duration // the throttle time in heartbeat and describe responses

	Slow [membership.Lost + 1]time.Duration // replaces Callback for one kind, unless 0
}

// Timeouts of every member.
const (
	rebalanceTimeout = 4 * time.Second
	leaveTimeout     = 5 * time.Second
	stoppingSession  = 4 * time.Second
)

// config returns the member's configuration. Timeouts are short, so that a
// simulation has many events.
func (s *Spec) config() membership.Config {
	offers := s.Offers
	if len(offers) == 0 {
		offers = []string{"cooperative-sticky"}
	}
	cfg := membership.Config{Group: groupName, ClientID: s.Name, InstanceID: s.Instance, Rack: s.Rack,
		Session: sessionTimeout, StoppingSession: stoppingSession, Rebalance: rebalanceTimeout,
		Heartbeat: heartbeatInterval,
		Request:   2 * time.Second, Leave: leaveTimeout,
		Seed: s.Seed, HandOver: s.HandOver, Gather: s.Gather, RefreshWait: s.First}
	cfg.Prepares = s.Prepare > 0
	if s.Instance == "" {
		cfg.Revision = s.Revision
	}
	// Only members without a rack allow conversion to the consumer protocol.
	// Allowing it removes the metadata checksum from assignments, and a
	// restarted member needs that checksum to detect a changed rack.
	if s.Rack == "" {
		cfg.Conversion = []protocol.Conversion{0, protocol.ConversionIfPlain, protocol.ConversionAllowed}[s.Seed%3]
	}
	if !slices.Contains(offers, protocol.StickyName) {
		cfg.Capacity = s.Capacity
	}
	for _, name := range offers {
		cfg.Offers = append(cfg.Offers, membership.Offer{Name: name, Protocol: strategy.ProtocolOf(assignors[name])})
	}
	return cfg
}

// A setting is a field of a [Spec], with its key in script notation.
type setting struct {
	key   string
	field any // a pointer
}

// settings lists the fields that scripts can set, in the order of printing.
func (s *Spec) settings() []setting {
	return []setting{
		{"instance", &s.Instance}, {"rack", &s.Rack}, {"revision", &s.Revision},
		{"offers", &s.Offers}, {"topics", &s.Topics}, {"capacity", &s.Capacity}, {"seed", &s.Seed},
		{"callback", &s.Callback}, {"plan", &s.Plan}, {"looks", &s.TopicInterval}, {"gather", &s.Gather},
		{"first", &s.First}, {"prepare", &s.Prepare}, {"throttle", &s.Throttle},
		{"assign", &s.Slow[membership.Assign]},
		{"revoke", &s.Slow[membership.Revoke]},
		{"lost", &s.Slow[membership.Lost]},
		{"fail", &s.FailAssign}, {"failplan", &s.FailPlan}, {"garbage", &s.Garbage},
		{"handover", &s.HandOver}, {"pattern", &s.Pattern}, {"denied", &s.Denied},
	}
}

// String renders a process in script notation.
func (s Spec) String() string {
	words := []string{s.Name}
	for _, setting := range s.settings() {
		switch value := reflect.ValueOf(setting.field).Elem(); {
		case value.IsZero():
		case value.Kind() == reflect.Bool:
			words = append(words, setting.key)
		case value.Kind() == reflect.Slice:
			words = append(words, setting.key+"="+strings.Join(value.Interface().([]string), ","))
		default:
			words = append(words, fmt.Sprintf("%s=%v", setting.key, value.Interface()))
		}
	}
	return strings.Join(words, " ")
}

// parseSpec parses the output of [Spec.String].
func parseSpec(words []string) (Spec, error) {
	spec := Spec{Name: words[0]}
	settings := spec.settings()
	for _, arg := range words[1:] {
		key, value, _ := strings.Cut(arg, "=")
		i := slices.IndexFunc(settings, func(s setting) bool { return s.key == key })
		if i < 0 {
			return spec, fmt.Errorf("no setting %q", key)
		}

		var err error
		switch field := settings[i].field.(type) {
		case *bool:
			*field = true
		case *string:
			*field = value
		case *[]string:
			*field = strings.Split(value, ",")
		case *int32:
			*field, err = parseCapacity(value)
		case *uint64:
			*field, err = strconv.ParseUint(value, 10, 64)
		case *time.Duration:
			*field, err = time.ParseDuration(value)
		}
		if err != nil {
			return spec, err
		}
	}
	return spec, nil
}

func parseCapacity(text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	return int32(n), err
}

// generatedSpec parses words that the generator has printed, which are valid.
func generatedSpec(words []string) Spec {
	s, err := parseSpec(words)
	if err != nil {
		panic(err)
	}
	return s
}
