package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// An Origin describes how a live or imported group is currently assigned.
type Origin struct {
	Protocol       string // the strategy's name in Kafka; empty if unknown
	BrokerAssigned bool   // the group uses the consumer protocol of KIP-848
	// Clients maps member ids to readable names, because KIP-848 member ids are
	// random. A name is an instance id or a client id. The map omits members
	// whose id already begins with their name.
	Clients map[string]string
	// Hint names information that the input may lack. It is shown if no
	// strategy reproduces the current assignment.
	Hint string
	// LoadErr says why a live group's load reports could not be fetched.
	LoadErr error
	// Hosts maps member IDs to the addresses that they connect from, if known.
	// The leader does not see those, so they are no labels.
	Hosts map[string]string
	// MayHideIdle is true if the input omits idle members, and the group may have some.
	MayHideIdle bool
	// GuessesTopics is true if each member is assumed to subscribe to all topics.
	GuessesTopics bool
	// HasPolicy is true if a live group's members use a rules file or a plugin.
	HasPolicy bool
	// Policies counts a live group's members by the version of their policy.
	Policies map[string]int

	clientIDs map[string]string // client IDs, keyed by member ID
	roles     deploy.Roles

	brokers          string   // of a live group
	notes            []string // for the description
	instancesUnknown bool     // the input cannot show instance IDs

	unknownLags  int  // partitions whose lag is unknown, and counts as 0
	unknownRates int  // likewise, if rates were measured
	roughRates   bool // some rates come from a short watch
}

func (origin *Origin) addClient(member, instance, client, host string) {
	if origin.clientIDs == nil {
		origin.clientIDs, origin.Hosts = map[string]string{}, map[string]string{}
	}

	origin.clientIDs[member] = client
	if address := hostAddress(host); address != "" {
		origin.Hosts[member] = address
	}
	if name := cmp.Or(instance, client); origin.BrokerAssigned && !strings.HasPrefix(member, name) {
		origin.Clients[member] = name
	}
}

// clientID returns a member's client ID. If the input lacks it, the member's ID
// stands in.
func (origin *Origin) clientID(member string) string {
	return cmp.Or(origin.clientIDs[member], membername.ClientOf(member))
}

// Names returns the names of the initial members and of the members listed in
// join events.
func (s *Case) Names() (names []membername.Member) {
	origin, seen := cmp.Or(s.Origin, &Origin{}), map[string]bool{}
	add := func(members []strategy.Member) {
		for _, m := range members {
			if !seen[m.ID] {
				seen[m.ID] = true
				names = append(names,
					membername.Member{ID: m.ID, Instance: m.InstanceID, Client: origin.clientIDs[m.ID]})
			}
		}
	}
	add(s.Scenario.Group.Members)
	for _, e := range s.Scenario.Events {
		if join, ok := e.(simulation.Join); ok {
			add(join.Members)
		}
	}
	return names
}

// Model finds the strategy that simulates the group's real assignor. It returns
// the strategy's specification, and whether the strategy reproduces the current
// assignment. If the input does not name the assignor, only a strategy that
// reproduces the assignment qualifies. If no strategy qualifies, spec is "".
func (s *Case) Model(ctx context.Context) (spec string, reproduces bool) {
	specs := s.candidateModels()
	for _, spec := range specs {
		if s.isKeptBy(ctx, spec) {
			return spec, true
		}
	}
	if len(specs) == 0 || s.Origin.Protocol == "" {
		return "", false
	}
	return specs[0], false
}

// The models of Sarama's roundrobin. A group does not show Sarama's version.
const (
	saramaTextOrder   = "sarama-roundrobin" // up to 1.62
	saramaNumberOrder = "sarama-1.63-roundrobin"
)

// defaultModels has the model of each client's default strategy, unless that is
// Java's range.
var defaultModels = map[clients.Client]string{
	clients.FranzGo: "cooperative-sticky", clients.Assignkit: "cooperative-sticky",
	clients.KafkaGo: "kafka-go-range", clients.KafkaJS: "roundrobin",
}

// candidateModels lists the models to try, most likely first. Several may
// reproduce the assignment and yet differ after a change, so the client's
// default leads, and its other models follow. A model may be listed twice.
func (s *Case) candidateModels() []string {
	used := s.clients()

	var defaults, own, usual, others []string
	if s.Origin.Protocol == "" && !s.Origin.BrokerAssigned {
		for _, client := range used {
			defaults = append(defaults, cmp.Or(defaultModels[client], "range-even"))
		}
	}
	for _, spec := range s.Origin.modelSpecs() {
		switch client := clients.ByModel(spec); {
		case client == "":
			usual = append(usual, spec)
		case slices.Contains(used, client) && (spec == "sarama-range" || spec == saramaNumberOrder):
			// Without racks and instance IDs, these are range-even and roundrobin
			// under less known names.
			others = append(others, spec)
		case slices.Contains(used, client):
			own = append(own, spec)
		case used == nil && s.Origin.Protocol != "":
			// With neither a client nor a name, a match could well be chance.
			others = append(others, spec)
		}
	}
	return slices.Concat(defaults, own, usual, others)
}

// modelSpecs lists the strategies that the group's protocol name may refer to,
// most likely first.
func (origin *Origin) modelSpecs() []string {
	name := origin.Protocol
	eager, cooperative := strings.CutPrefix(name, "cooperative-")
	switch d, registered := strategy.Lookup(eager); {
	case name == "" && origin.BrokerAssigned:
		return []string{"broker-range", "uniform"}
	case name == "":
		return []string{
			"range-even", "roundrobin", "kafka-go-range", saramaTextOrder, saramaNumberOrder, "kafka-go-roundrobin",
		}
	case name == "range" && origin.BrokerAssigned:
		return []string{"broker-range"}
	case name == "range": // assignkit's range strategy and Kafka's RangeAssignor both use this protocol name
		return []string{"range-even", "range", "sarama-range", "kafka-go-range"}
	case name == "roundrobin" && !origin.BrokerAssigned:
		return []string{name, saramaTextOrder, saramaNumberOrder, "kafka-go-roundrobin"}
	case name == "uniform":
		return []string{name}
	case name == "cooperative-sticky": // a protocol name has no parameters
		return []string{name, "sticky?per_topic&cooperative"}
	case name == "sticky" && !origin.BrokerAssigned:
		return []string{name, "sticky?per_topic"}
	case name == "cooperative-range":
		return []string{"range-even?cooperative", "range?cooperative"}
	case !registered || d.Argument != "" || origin.BrokerAssigned:
		return nil
	case cooperative:
		return []string{eager + "?cooperative"}
	}
	return []string{name}
}

// Run simulates a scenario with a strategy that is named by its specification.
func Run(ctx context.Context, s *simulation.Scenario, spec string) (*simulation.Result, error) {
	a, err := specs.Parse(spec)
	if err != nil {
		return nil, err
	}
	r, err := simulation.Run(ctx, s, spec, a)
	return r, errors.Join(err, strategy.Close(a))
}

// Reproduces reports whether a strategy leaves the present assignment as it is.
func Reproduces(r *simulation.Result) bool {
	return len(r.Steps[0].Moved) == 0 && r.Steps[0].Metrics.Placed == 0
}

// Roles returns who waits for whom in a step, as the real group's leader decided.
// It returns nil if the simulation ignores revisions.
func (s *Case) Roles(step int) deploy.Roles {
	if s.Past != nil {
		return s.Past.Moments[min(step, len(s.Past.Moments)-1)].Deploy
	}
	return s.roles
}

// applyDeploy lets a real group's members keep their roles. Events would make
// the roles stale.
func (o *Options) applyDeploy(s *Case) {
	if s.Origin != nil && len(s.Origin.roles) > 0 && o.KeepRoles && len(s.Scenario.Events) == 0 {
		s.roles = s.Origin.roles
		s.roles.Show(s.Scenario.Group.Members)
	}
}
