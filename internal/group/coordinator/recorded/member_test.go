package recorded

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// All scripts subscribe and commit to this one topic.
const (
	topic      = "t"
	partitions = 4
)

// A member is a scripted group member. It holds the identity that it last
// received, and the settings of its last join.
type member struct {
	name               string
	id, instance       string
	generation         int32
	session, rebalance time.Duration
	offers             []string
	says               string
}

// A request is a group request, plus settings that apply only to a real broker.
type request struct {
	body    wire.Request
	kind    string // the protocol type of a JoinGroup request
	version int16  // the JoinGroup version; 0 selects the default
}

// arguments holds a script command's arguments, both KEY=VALUE and positional.
type arguments struct {
	list []string
}

// take removes a KEY=VALUE argument and returns its value. It reports whether
// it found the key.
func (a *arguments) take(key string) (value string, ok bool) {
	for i, arg := range a.list {
		if k, v, cut := strings.Cut(arg, "="); cut && k == key {
			a.list = slices.Delete(slices.Clone(a.list), i, i+1)
			return v, true
		}
	}
	return "", false
}

// none converts "-", the scripts' notation for an empty string, to "".
func none(s string) string {
	if s == "-" {
		return ""
	}
	return s
}

// request builds a member's request from a script command.
func (p *player) request(m *member, verb string, args []string) (request, error) {
	a := &arguments{list: args}
	id := m.id
	instance := m.instance
	generation := m.generation
	group := p.group
	if s, ok := a.take("id"); ok {
		id = p.id(s)
	}
	if s, ok := a.take("group"); ok {
		group = none(s)
	}
	if s, ok := a.take("instance"); ok {
		instance = none(s)
		if verb == "join" {
			m.instance = instance
		}
	}
	if s, ok := a.take("generation"); ok {
		n, err := strconv.ParseInt(s, 10, 32)
		if err != nil {
			return request{}, err
		}
		generation = int32(n)
	}
	switch verb {
	case "join":
		r, err := p.join(m, a)
		r.body = wire.Join{Group: group, MemberID: id, InstanceID: instance, ClientID: "c", Session: m.session, Rebalance: m.rebalance, Offers: m.subscriptions()}
		return r, err
	case "sync":
		plan, err := p.plan(a)
		return request{body: wire.Sync{Group: group, MemberID: id, InstanceID: instance, Generation: generation, Assignments: plan}}, err
	case "heartbeat":
		return request{body: wire.Heartbeat{Group: group, MemberID: id, InstanceID: instance, Generation: generation}}, a.rest()
	case "leave":
		return request{body: wire.Leave{Group: group, MemberID: id, InstanceID: instance}}, a.rest()
	case "commit":
		offsets, err := parseOffsets(a.list)
		return request{body: wire.Commit{Group: group, MemberID: id, InstanceID: instance, Generation: generation, Offsets: offsets}}, err
	case "fetch":
		numbers, err := parseNumbers(strings.Join(a.list, ","))
		r := wire.Fetch{Group: group}
		for _, n := range numbers {
			r.Partitions = append(r.Partitions, strategy.TopicPartition{Topic: topic, Partition: n})
		}
		return request{body: r}, err
	}
	return request{}, errUsage
}

// rest returns an error if any argument is unused.
func (a *arguments) rest() error {
	if len(a.list) > 0 {
		return fmt.Errorf("%w: %s", errUsage, strings.Join(a.list, " "))
	}
	return nil
}

// join applies the arguments of a join command to the member and the request.
func (p *player) join(m *member, a *arguments) (r request, err error) {
	r.kind = "consumer"
	if s, ok := a.take("session"); ok {
		m.session, err = time.ParseDuration(s)
		if err != nil {
			return r, err
		}
	}
	if s, ok := a.take("rebalance"); ok {
		m.rebalance, err = time.ParseDuration(s)
		if err != nil {
			return r, err
		}
	}
	if s, ok := a.take("offers"); ok {
		m.offers = nil
		if s != "-" {
			m.offers = strings.Split(s, ",")
		}
	}
	if s, ok := a.take("says"); ok {
		m.says = s
	}
	if s, ok := a.take("type"); ok {
		r.kind = none(s)
	}
	if s, ok := a.take("version"); ok {
		n, err := strconv.ParseInt(s, 10, 16)
		if err != nil {
			return r, err
		}
		r.version = int16(n)
	}
	return r, a.rest()
}

// subscriptions returns the member's JoinGroup metadata for each assignor. The
// metadata is a valid subscription, because brokers parse it. The script's
// "says" argument becomes the user data.
func (m *member) subscriptions() []wire.Offer {
	s := protocol.Subscription{Version: protocol.Newest, Topics: []string{topic}, Generation: strategy.NoGeneration}
	if m.says != "" {
		s.UserData = []byte(m.says)
	}
	metadata, err := s.AppendBinary(nil)
	if err != nil {
		panic(err) // script arguments are too short to exceed a size limit
	}
	var offers []wire.Offer
	for _, name := range m.offers {
		offers = append(offers, wire.Offer{Name: name, Metadata: metadata})
	}
	return offers
}

// plan parses the MEMBER=PARTITIONS arguments of a sync command.
func (p *player) plan(a *arguments) (plan []protocol.MemberAssignment, err error) {
	for _, arg := range a.list {
		who, what, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("%w: %s", errUsage, arg)
		}
		numbers, err := parseNumbers(what)
		if err != nil {
			return nil, err
		}
		x := protocol.Assignment{Version: protocol.Newest, Partitions: []strategy.TopicPartitions{{Topic: topic, Partitions: numbers}}}
		bytes, err := x.AppendBinary(nil)
		if err != nil {
			return nil, err
		}
		plan = append(plan, protocol.MemberAssignment{ID: p.id(who), Assignment: bytes})
	}
	return plan, nil
}

func parseNumbers(text string) (list []int32, err error) {
	for s := range strings.SplitSeq(text, ",") {
		n, err := strconv.ParseInt(s, 10, 32)
		if err != nil {
			return nil, err
		}
		list = append(list, int32(n))
	}
	return list, nil
}

func parseOffsets(list []string) (offsets []wire.Offset, err error) {
	for _, arg := range list {
		partition, offset, _ := strings.Cut(arg, "@")
		n, err := strconv.ParseInt(partition, 10, 32)
		if err != nil {
			return nil, err
		}
		o := wire.Offset{Topic: topic, Partition: int32(n)}
		o.Offset, err = strconv.ParseInt(offset, 10, 64)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, o)
	}
	if len(offsets) == 0 {
		return nil, fmt.Errorf("%w: no offsets", errUsage)
	}
	return offsets, nil
}
