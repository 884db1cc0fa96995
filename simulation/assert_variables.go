package simulation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// variables holds the values that an assertion can read. It has the fields of
// [strategy.Metrics] under their JSON names, except that members and partitions
// are lists instead of counts.
type variables struct {
	expression.Env

	Unassigned       int     `expr:"unassigned"`
	Max              float64 `expr:"max"`
	Min              float64 `expr:"min"`
	Mean             float64 `expr:"mean"`
	Skew             float64 `expr:"skew"`
	CV               float64 `expr:"cv"`
	Jain             float64 `expr:"jain"`
	Regret           float64 `expr:"regret"`
	RegretRatio      float64 `expr:"regret_ratio"`
	Bound            bool    `expr:"bound"`
	TopicSkew        int     `expr:"topic_skew"`
	Voluntary        int     `expr:"voluntary"`
	VoluntaryMinimum int     `expr:"voluntary_minimum"`
	Excess           int     `expr:"excess"`
	Forced           int     `expr:"forced"`
	Placed           int     `expr:"placed"`
	RackMisses       int     `expr:"rack_misses"`
	LeaderRackMisses int     `expr:"leader_rack_misses"`
	Misplaced        int     `expr:"misplaced"`
	Rounds           int     `expr:"rounds"`

	Moved      movedVariable       `expr:"moved"`
	Policy     policyVariable      `expr:"policy"`
	Step       stepVariable        `expr:"step"`
	Strategy   string              `expr:"strategy"`
	Members    []memberVariable    `expr:"members"`
	Partitions []partitionVariable `expr:"partitions"`

	verdict verdict.Verdict
	table   *strategy.Table
	owners  []int32                // the member index of each partition's owner
	topics  func() map[string]bool // topics that exist in at least one step
	asked   []string               // results of the assertion's owner() calls, for failure messages

	unmeasured      func() map[string]error // see [unmeasuredFigures]
	group           *strategy.Group
	topicWithoutLag string // a subscribed topic whose lag is unknown, or ""

	// These fields describe the last evaluation; see [variables.noteRead].
	unmeasuredRead error
	doubt          string

	counterexample any // the element for which all or none has failed the assertion
}

type movedVariable struct {
	Voluntary        int `expr:"voluntary"`
	VoluntaryMinimum int `expr:"voluntary_minimum"`
	Excess           int `expr:"excess"`
	Forced           int `expr:"forced"`
	Total            int `expr:"total"`
}

// policyVariable has the fields of [strategy.PolicyMetrics].
type policyVariable struct {
	Balances         string  `expr:"balances"`
	Constrained      bool    `expr:"constrained"`
	Violations       int     `expr:"violations"`
	Split            int     `expr:"split"`
	Max              float64 `expr:"max"`
	Min              float64 `expr:"min"`
	Skew             float64 `expr:"skew"`
	Known            bool    `expr:"known"`
	Regret           float64 `expr:"regret"`
	RegretRatio      float64 `expr:"regret_ratio"`
	VoluntaryMinimum int     `expr:"voluntary_minimum"`
	Excess           int     `expr:"excess"`
	Bound            bool    `expr:"bound"`
}

type stepVariable struct {
	Number int    `expr:"number"`
	Event  string `expr:"event"`
}

type memberVariable struct {
	ID         string            `expr:"id"`
	Instance   string            `expr:"instance"`
	Rack       string            `expr:"rack"`
	Load       float64           `expr:"load"`
	Partitions int               `expr:"partitions"`
	Capacity   int               `expr:"capacity"`
	Labels     map[string]string `expr:"labels"`
	Topics     []string          `expr:"topics"`
	Uptime     float64           `expr:"uptime"`
}

type partitionVariable struct {
	Topic  string  `expr:"topic"`
	Number int     `expr:"number"`
	Owner  string  `expr:"owner"`
	Weight float64 `expr:"weight"`
	Lag    float64 `expr:"lag"`
	Active bool    `expr:"active"`

	hasLag bool
}

// newVariables returns the assertion variables for the state after a step. It
// builds the member and partition lists only if an assertion uses them.
func newVariables(
	spec string, number int, step *Step, assertions []*Assertion, ranks func() idRanks,
) (*variables, error) {
	metrics := &step.Metrics
	policy := verdict.OfAssignment(metrics, &step.Assignment)
	vars := &variables{
		Unassigned:       metrics.Unassigned,
		Max:              metrics.Max,
		Min:              metrics.Min,
		Mean:             metrics.Mean,
		Skew:             metrics.Skew,
		CV:               metrics.CV,
		Jain:             metrics.Jain,
		Regret:           metrics.Regret,
		RegretRatio:      metrics.RegretRatio,
		Bound:            metrics.Bound,
		TopicSkew:        metrics.TopicSkew,
		Voluntary:        metrics.Voluntary,
		VoluntaryMinimum: metrics.VoluntaryMinimum,
		Excess:           metrics.Excess,
		Forced:           metrics.Forced,
		Placed:           metrics.Placed,
		RackMisses:       metrics.RackMisses,
		LeaderRackMisses: metrics.LeaderRackMisses,
		Misplaced:        metrics.Misplaced,
		Rounds:           step.Rounds,

		Moved: movedVariable{
			Voluntary:        metrics.Voluntary,
			VoluntaryMinimum: metrics.VoluntaryMinimum,
			Excess:           metrics.Excess,
			Forced:           metrics.Forced,
			Total:            metrics.Voluntary + metrics.Forced,
		},
		Policy:   policyVariable(policy.PolicyMetrics),
		Step:     stepVariable{Number: number, Event: step.Event},
		Strategy: spec,

		verdict: policy,
		group:   step.Group,
	}

	if !uses(assertions, "members", "partitions", "owner") {
		return vars, nil
	}

	// Both lists and the owner function need each partition's owner.
	table, err := strategy.Tabulate(step.Group)
	if err != nil {
		return nil, err
	}
	vars.table = table
	vars.owners = table.Owners(&step.Assignment)
	if uses(assertions, "members") {
		vars.addMembers(ranks())
	}
	if uses(assertions, "partitions") {
		vars.addPartitions()
	}
	return vars, nil
}

// addMembers lists the members in natural id order (a-2 before a-10).
func (v *variables) addMembers(ranks idRanks) {
	group := v.table.Group
	v.Members = make([]memberVariable, len(group.Members))
	listed := make([]*memberVariable, len(group.Members)) // in the group's order, as in v.owners
	for place, i := range ranks.order(group.Members) {
		member := &group.Members[i]
		listed[i] = &v.Members[place]
		*listed[i] = memberVariable{
			ID:       member.ID,
			Instance: member.InstanceID,
			Rack:     member.Rack,
			Capacity: int(member.Share()),
			Labels:   member.Labels,
			Topics:   member.Topics,
			Uptime:   member.Uptime.Seconds(),
		}
	}

	for topicIndex := range group.Topics {
		topic := &group.Topics[topicIndex]
		base := v.table.Base(topicIndex)
		for partition, owner := range v.owners[base : base+int(topic.Partitions)] {
			if owner >= 0 {
				listed[owner].Partitions++
				listed[owner].Load += weightOf(topic, partition)
			}
		}
	}

	// A member's load is its weight per unit of capacity.
	for i := range v.Members {
		member := &v.Members[i]
		if member.Capacity == 0 { // a draining member has no load
			member.Load = 0
			continue
		}
		member.Load /= float64(member.Capacity)
	}
}

// addPartitions lists the subscribed partitions, sorted by topic and number.
func (v *variables) addPartitions() {
	group := v.table.Group
	v.Partitions = make([]partitionVariable, 0, v.table.Len())
	for topicIndex := range group.Topics {
		if len(v.table.Subscribers(topicIndex)) == 0 {
			continue
		}

		topic := &group.Topics[topicIndex]
		base := v.table.Base(topicIndex)
		for number, owner := range v.owners[base : base+int(topic.Partitions)] {
			partition := partitionVariable{
				Topic:  topic.Name,
				Number: number,
				Owner:  v.idOf(int(owner)),
				Weight: weightOf(topic, number),
				Active: true,
			}
			if lags := topic.Signals[strategy.SignalLag]; len(lags) > 0 {
				partition.Lag = lags[number]
				partition.hasLag = true
			} else {
				v.topicWithoutLag = topic.Name
			}
			if active := topic.Signals[strategy.SignalActive]; len(active) > 0 {
				partition.Active = active[number] != 0
			}
			v.Partitions = append(v.Partitions, partition)
		}
	}
}

func weightOf(t *strategy.Topic, partition int) float64 {
	if len(t.Weights) == 0 {
		return 1
	}
	return t.Weights[partition]
}

// idRanks holds the place of each member id of a result in the order of
// words.CompareNatural. That comparison is too slow to sort every step with.
type idRanks map[string]int

func ranksOf(result *Result) idRanks {
	ranks := idRanks{}
	for _, step := range result.Expand(Members) {
		for i := range step.Group.Members {
			ranks[step.Group.Members[i].ID] = 0
		}
	}

	for rank, id := range slices.SortedFunc(maps.Keys(ranks), words.CompareNatural) {
		ranks[id] = rank
	}
	return ranks
}

// order returns the members' indexes in the order of their ids.
func (r idRanks) order(members []strategy.Member) []int {
	// Each key has the rank above the index, as integers sort fastest.
	keys := make([]int64, len(members))
	for i := range members {
		keys[i] = int64(r[members[i].ID])<<32 | int64(i)
	}
	slices.Sort(keys)

	indexes := make([]int, len(keys))
	for i, key := range keys {
		indexes[i] = int(int32(key))
	}
	return indexes
}

// ownerFunction returns a partition's owner after the step, or "" if the
// partition is unassigned or does not exist. It fails for a topic that never
// exists in the scenario. Without that check, a misspelled topic would make a
// != comparison always pass.
var ownerFunction = expression.Function{
	Name: "owner", Usage: `owner("topic", number)`,
	Call: func(env any, args ...any) (any, error) {
		vars := env.(*variables)
		topic := args[0].(string)
		number := args[1].(int)

		id, description, err := vars.owner(topic, number)
		if len(vars.asked) < maxShown && err == nil {
			vars.asked = append(vars.asked, fmt.Sprintf("owner(%q, %d) is %s", clip(topic), number, description))
		}
		return id, err
	},
	Types: []any{(func(string, int) string)(nil)},
}

// owner returns the owner's id, and a description for failure messages.
func (v *variables) owner(topic string, number int) (id, description string, err error) {
	topicIndex, ok := v.table.Topic(topic)
	if !ok {
		// A topic that another step has is not a typing mistake.
		all := v.topics()
		if !all[topic] {
			hint := nearest(topic, slices.Sorted(maps.Keys(all)))
			return "", "", fmt.Errorf("no topic %q at any step%s", clip(topic), hint)
		}
		return "", "nobody, because the topic does not exist", nil
	}
	if number < 0 || number >= int(v.table.Group.Topics[topicIndex].Partitions) {
		return "", "nobody, because the partition does not exist", nil
	}

	id = v.idOf(int(v.owners[v.table.Base(topicIndex)+number]))
	if id == "" {
		return "", "nobody", nil
	}
	return id, fmt.Sprintf("%q", clip(id)), nil
}

// idOf returns the id of the member with this index, or "" if it is negative.
func (v *variables) idOf(member int) string {
	if member < 0 {
		return ""
	}
	return v.table.Group.Members[member].ID
}
