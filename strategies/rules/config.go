package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"strings"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
)

// Config holds a set of rules. With only Name set, the rules behave like the
// sticky assignor.
//
// Eligible, Weight, Capacity, Prefer, Together, Limit, Spread and AllowUnread
// are expressions, as described in docs/reference/rules.md. An empty string
// means no rule. [New] compiles them and reports any errors.
//
// If both Tolerance and Hysteresis are disabled, the solver finds the best
// balance that it can, no matter how many partitions move. A cooperative group
// may then need several rounds to become stable.
type Config struct {
	// Name identifies the rules. It consists of lowercase letters and digits,
	// with "-", "_" or "." allowed between them.
	Name string
	// Wire is the protocol name, which must be the same on all members. The
	// default is Name.
	Wire string

	// Eligible returns true if the member may own the partition. By default,
	// every subscriber is eligible.
	Eligible string
	// Weight returns the partition's weight, 0 or more. The default is 1.
	Weight string
	// Capacity returns the member's capacity relative to others, 0 or more. A
	// capacity of 0 means that the member should get nothing. The default is
	// [strategy.Member.Share].
	Capacity string
	// Prefer returns a score within ±MaxPreference for giving the partition to
	// the member. Higher scores are preferred. By default, there is no
	// preference.
	Prefer string
	// Together returns a number or a string. Partitions with equal values go to
	// one member, and in a cooperative group they move at the same time. By
	// default, each partition moves alone.
	Together string
	// Limit returns the maximum number of partitions for the member, 0 or more,
	// rounded down. By default, there is no limit.
	Limit string
	// Spread returns a boolean, a number or a string. Within a topic,
	// partitions with equal values form a class. The assignor first spreads
	// each class evenly over the members, and then evens out the members'
	// totals. Spread can be combined only with Eligible, Capacity, AllowUnread
	// and Budget.
	Spread string
	// AllowUnread returns true if it is acceptable that the other rules leave
	// the partition without an owner. It changes no assignment. It only sets
	// [strategy.Unassigned.Intended], which marks the partition as unread on
	// purpose.
	AllowUnread string
	// ByLoad balances measured load as the load assignor does, while obeying
	// Eligible, Together and Limit. [New] fails if ByLoad is combined with
	// Weight, Capacity, Prefer or Spread, or with an option other than Budget.
	// In a file, write "balance: load".
	ByLoad bool

	// Tolerance is the fraction by which a member's load may differ from its
	// fair share before the member gives up partitions. The default is 0.02, or
	// two percent. A negative value disables the tolerance. With equal weights
	// and no rule but Capacity, the default is no tolerance.
	Tolerance float64
	// Hysteresis is the fraction by which weights may change between rebalances
	// and still count as noise. The default is 0.2. A negative value disables
	// hysteresis.
	Hysteresis float64
	// MaxMoves limits how many partitions one rebalance takes from owners that
	// could keep them. 0 means no limit. A negative value allows no such moves.
	//
	// The limit covers all rounds of a cooperative rebalance together. A round
	// that places partitions without an owner may be the second round, after
	// the first has used up the limit. So such a round takes no partition from
	// an owner that could keep it.
	MaxMoves int
	// Locality gives rack locality priority over stickiness, like the sticky
	// assignor's Locality option. It can be combined with the Eligible,
	// Capacity and AllowUnread rules. [New] fails if Locality is combined with
	// any other rule, with MaxMoves, or with a positive Tolerance or
	// Hysteresis.
	Locality bool
	// LocalityMoves limits how many extra partitions each rebalance moves for
	// Locality, beyond the moves needed for balance. 0 means no limit.
	LocalityMoves int
	// LeaderRacks makes Locality treat only the rack of the partition's leader
	// as local. Where that rack is unknown, the racks of all replicas are
	// local.
	LeaderRacks bool
	// PerTopic spreads each topic evenly before it evens out the totals, like the
	// sticky assignor's PerTopic option. It can be combined with the same rules
	// as Locality, but not with Locality itself.
	PerTopic bool
	// Host names the member label that identifies a member's host. The hosts'
	// totals are then evened out too, as with the sticky assignor's Host option.
	// It can be combined with the same rules as Locality, but not with Locality
	// or PerTopic.
	Host string

	// Budget limits the work of evaluating expressions. Its unit is one
	// evaluation step, which takes about 100 nanoseconds. The default is 500
	// million steps.
	Budget int64
	// Logger receives warnings about missing or non-numeric labels and about
	// conflicting rules. Each kind of warning is logged once. The default is
	// slog.Default().
	Logger *slog.Logger
}

// MaxPreference is the largest absolute value that Prefer may return. Scores
// are rounded to thousandths.
const MaxPreference = 1000

// Limits and defaults for a Config.
const (
	maxOption     = 10 // maximum Tolerance and Hysteresis
	defaultBudget = 500_000_000
	maxName       = 200
)

// places maps each field to its position in the rules file, for errors. It is
// nil for a Config built in code.
type places map[string]expression.Position

// New compiles rules. The error lists every problem found.
func New(c Config) (*Assignor, error) { return compile(c, nil, nil) }

// compile is like New, but adds the fields' file positions to errors, and checks
// what YAML has removed from them.
func compile(config Config, positions places, written map[string]expression.Written) (*Assignor, error) {
	assignor := &Assignor{
		config:  config,
		reports: &reports{logger: config.Logger, rules: config.Name, logged: map[string]bool{}},
	}
	assignor.config.Wire = cmp.Or(config.Wire, config.Name)

	const uniqueKey = `partition.topic + "/" + string(partition.number)`

	// Go on after an error, so that the author sees every problem at once.
	errs := config.check(positions)
	for _, rule := range []struct {
		name, source string
		env          any
		want         expression.Kind
		program      **expression.Program
		measured     func(reflect.Type, string) bool // set for the rules that guess no signal
		uniqueKey    string                          // see expression.Options.UniqueKey
	}{
		{"eligible", config.Eligible, &onPair{}, expression.Bool, &assignor.eligible, isSignal, ""},
		{"weight", config.Weight, &onPartition{}, expression.Number, &assignor.weight, nil, ""},
		{"capacity", config.Capacity, &onMember{}, expression.Number, &assignor.capacity, nil, ""},
		{"prefer", config.Prefer, &onPair{}, expression.Number, &assignor.prefer, nil, ""},
		{"together", config.Together, &onPartition{}, expression.Key, &assignor.together, isSignal, uniqueKey},
		{"limit", config.Limit, &onMember{}, expression.Number, &assignor.limit, isSignal, ""},
		{"spread", config.Spread, &onPartition{}, expression.Key, &assignor.spread, isAnySignal, ""},
		{"allow_unread", config.AllowUnread, &onPartition{}, expression.Bool, &assignor.allowUnread, nil, ""},
	} {
		if rule.source == "" {
			continue
		}

		options := expression.Options{
			Env:       rule.env,
			Want:      rule.want,
			At:        positions.of(rule.name),
			Functions: functionsFor(rule.source),
			Elsewhere: []string{"member", "partition", "group"},
			FromText:  `number(member.labels, "name", 1)`,
			Missing:   missing,
			Measured:  rule.measured,
			Inner:     "member",
			Outer:     "partition",
			Written:   written[rule.name],
			UniqueKey: rule.uniqueKey,
		}
		program, err := expression.Compile(rule.source, options)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		*rule.program = program

		for _, key := range program.Entries("group.members_with") {
			if !strings.Contains(key, "=") {
				errs = append(errs, &expression.Error{
					Position: positions.of(rule.name),
					Problem:  fmt.Sprintf("group.members_with[%q] is always empty", key),
					Hint:     fmt.Sprintf("add the label's value, as in group.members_with[%q]", key+"=VALUE"),
				})
			}
		}
	}

	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return assignor, nil
}

// The "of" method returns a field's position in the rules file, labelled with
// the field's name.
func (p places) of(field string) expression.Position {
	position := p[field]
	position.What = field
	return position
}

// check validates all fields except the expressions.
func (c *Config) check(positions places) (errs []error) {
	fail := func(field, format string, args ...any) {
		errs = append(errs, &expression.Error{Position: positions.of(field), Problem: fmt.Sprintf(format, args...)})
	}

	if !validName(c.Name) {
		fail("name",
			"invalid name %.40q: use lowercase letters and digits, with - _ . between them, up to %d characters",
			c.Name, maxName)
	}
	if c.Wire != "" && !validName(c.Wire) {
		fail("wire",
			"invalid name %.40q: use lowercase letters and digits, with - _ . between them, up to %d characters",
			c.Wire, maxName)
	}

	if c.MaxMoves > math.MaxInt32 {
		fail("max_moves", "%d is more than %d", c.MaxMoves, math.MaxInt32)
	}
	if math.IsNaN(c.Tolerance) || c.Tolerance > maxOption {
		fail("tolerance", "invalid fraction %v: the maximum is %d", c.Tolerance, maxOption)
	}
	if math.IsNaN(c.Hysteresis) || c.Hysteresis > maxOption {
		fail("hysteresis", "invalid fraction %v: the maximum is %d", c.Hysteresis, maxOption)
	}

	c.checkExact(fail)
	c.checkByLoad(fail)
	return errs
}

// checkByLoad rejects the settings that the load assignor would ignore.
func (c *Config) checkByLoad(fail func(field, format string, args ...any)) {
	for _, other := range []struct {
		field string
		set   bool
	}{
		{"weight", c.Weight != ""}, {"capacity", c.Capacity != ""}, {"prefer", c.Prefer != ""},
		{"tolerance", c.Tolerance != 0}, {"hysteresis", c.Hysteresis != 0}, {"max_moves", c.MaxMoves != 0},
		{"locality", c.Locality}, {"per_topic", c.PerTopic}, {"host", c.Host != ""}, {"spread", c.Spread != ""},
	} {
		if c.ByLoad && other.set {
			fail(other.field, "cannot be combined with balance: load, which takes only eligible, together and limit")
		}
	}
}

// exactOption names the rule or option in c that only the exact solvers
// implement, or returns "".
func (c *Config) exactOption() string {
	switch {
	case c.Spread != "":
		return "spread"
	case c.Locality:
		return "locality"
	case c.PerTopic:
		return "per_topic"
	case c.Host != "":
		return "host"
	}
	return ""
}

// checkExact validates Spread, Locality, PerTopic and Host. Only the exact
// solvers implement them, so it rejects the rules that those do not support.
func (c *Config) checkExact(fail func(field, format string, args ...any)) {
	option := c.exactOption()
	switch {
	case c.LocalityMoves < 0 || c.LocalityMoves > math.MaxInt32:
		fail("locality_moves", "must be from 1 to %d; leave it out for no limit", math.MaxInt32)
	case c.LocalityMoves > 0 && !c.Locality:
		fail("locality_moves", "needs locality: true")
	case c.LeaderRacks && !c.Locality:
		fail("racks", "needs locality: true")
	}

	for _, other := range []struct {
		field string
		set   bool
	}{
		{"weight", c.Weight != ""}, {"prefer", c.Prefer != ""}, {"together", c.Together != ""},
		{"limit", c.Limit != ""}, {"tolerance", c.Tolerance > 0}, {"hysteresis", c.Hysteresis > 0},
		{"max_moves", c.MaxMoves != 0}, {"locality", c.Locality}, {"per_topic", c.PerTopic}, {"host", c.Host != ""},
	} {
		if option != "" && other.set && other.field != option {
			fail(other.field, "cannot be combined with %s, which works only with eligible and capacity", option)
		}
	}
}

func validName(name string) bool {
	for i, r := range name {
		alphanumeric := r >= 'a' && r <= 'z' || r >= '0' && r <= '9'
		separator := r == '-' || r == '_' || r == '.'
		atEdge := i == 0 || i == len(name)-1
		if !alphanumeric && (atEdge || !separator) {
			return false
		}
	}
	return name != "" && len(name) <= maxName
}

// options converts the config to solver options.
func (c *Config) options(ctx context.Context) weighted.Options {
	options := weighted.Options{
		Tolerance: thousandths(c.Tolerance),
		Noise:     thousandths(c.Hysteresis),
		MaxMoves:  int32(max(c.MaxMoves, -1)),
		PerTopic:  c.PerTopic || c.Spread != "",
		Trim:      true,
	}

	// Rules that promise sticky's result have no tolerance by default.
	isConstrained := c.Eligible != "" || c.Together != "" || c.Limit != ""
	options.Tolerant = c.Tolerance > 0 || isConstrained && c.exactOption() == "" && !c.ByLoad
	options.Even.Locality = c.Locality
	options.Even.LocalityMoves = solverinput.LocalityMoves(ctx, int32(c.LocalityMoves))

	// Without hysteresis, even the smallest improvement is worth a move.
	if c.Hysteresis < 0 {
		options.Gain = -1
	}
	return options
}

// thousandths converts a fraction to the integer thousandths that the solver
// uses. It never rounds to 0, which would select the default.
func thousandths(share float64) int32 {
	switch {
	case share < 0:
		return -1
	case share == 0:
		return 0
	}
	return max(1, int32(math.Round(share*1000)))
}
