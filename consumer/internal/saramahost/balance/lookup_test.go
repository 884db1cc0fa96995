package balance_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A rackReader is an application's assignor that declares racks.
type rackReader struct{ stubAssignor }

func (rackReader) Inputs() []string { return []string{strategy.InputRacks} }

func TestPlanFailsWithoutRacksUnlessTheyAreOnlyPreferred(t *testing.T) {
	open := func(text string) *rules.File {
		path := filepath.Join(t.TempDir(), "rules.yaml")
		if err := os.WriteFile(path, []byte("name: zones\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := rules.Open(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	const inZone = "eligible: member.rack in partition.racks\n"
	local := sticky.Assignor{Locality: true}
	anywhere := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return strategy.Constraints{} })

	tests := map[string]struct {
		assignor strategy.Assignor
		want     error
	}{
		"sticky":                       {assignor: local},
		"sticky by leaders":            {assignor: strategy.Cooperative(sticky.Assignor{LeaderRacks: true})},
		"sticky within a function":     {assignor: sticky.Assignor{Locality: true, Within: anywhere}},
		"sticky as a fallback":         {assignor: strategy.Fallback(rangeNamed("r"), local)},
		"rules with locality":          {assignor: open("options: {locality: true}\neligible: partition.number >= 0")},
		"rules that read racks":        {assignor: open(inZone + "options: {locality: true}"), want: balance.ErrLookup},
		"rules that read leader racks": {assignor: open("together: partition.leader_rack"), want: balance.ErrLookup},
		"sticky within such rules": {
			assignor: sticky.Assignor{Locality: true, Within: open(inZone)}, want: balance.ErrLookup,
		},
		"such rules as a fallback": {assignor: strategy.Fallback(local, open(inZone)), want: balance.ErrLookup},
		"a wrapper that declares racks": {
			assignor: rackReader{stubAssignor{Assignor: local}}, want: balance.ErrLookup,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				client := hungClient{release: make(chan struct{})}
				defer close(client.release)
				s := newStrategy(t, test.assignor, quiet)
				s.Client = client
				s.Timeout = time.Second

				_, err := s.Plan(groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})

				if !errors.Is(err, test.want) {
					t.Errorf("Plan() = %v, want %v", err, test.want)
				}
			})
		})
	}
}

// leadOnMock leads a group on a MockBroker, which gives these responses to
// DescribeGroups. It returns the number of those requests, and whether the
// assignment is in effect.
func leadOnMock(t *testing.T, instance string, responses ...any) (requests int, inEffect bool) {
	broker := sarama.NewMockBroker(t, 1)
	defer broker.Close()
	broker.SetHandlerByMap(map[string]sarama.MockResponse{
		"MetadataRequest": sarama.NewMockMetadataResponse(t).SetBroker(broker.Addr(), 1).SetLeader("t", 0, 1),
		"FindCoordinatorRequest": sarama.NewMockFindCoordinatorResponse(t).
			SetCoordinator(sarama.CoordinatorGroup, "g", broker),
		"DescribeGroupsRequest": sarama.NewMockSequence(responses...),
	})
	config := sarama.NewConfig()
	config.ApiVersionsRequest = false
	config.Consumer.Group.InstanceId = instance
	client, err := sarama.NewClient([]string{broker.Addr()}, config)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	s := newStrategy(t, rangeNamed("r"), quiet)
	s.Client = client
	s.Group = "g"

	_, result, err := s.Lead(groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0}})
	if err != nil {
		t.Fatalf("Lead() = %v, want no error", err)
	}

	for _, exchange := range broker.History() {
		if _, ok := exchange.Request.(*sarama.DescribeGroupsRequest); ok {
			requests++
		}
	}
	return requests, result != nil
}

func TestLeaderOnAMockBroker(t *testing.T) {
	described := func(state string) sarama.MockResponse {
		return sarama.NewMockDescribeGroupsResponse(t).AddGroupDescription("g", &sarama.GroupDescription{State: state})
	}
	dead := sarama.NewMockDescribeGroupsResponse(t)
	tests := map[string]struct {
		instance  string
		responses []any
		requests  int
		inEffect  bool
	}{
		"a dynamic leader does not wait for the group": {responses: []any{dead}, requests: 2, inEffect: true},
		"a dynamic leader of a stable group": {
			responses: []any{described("Stable")}, requests: 1, inEffect: true,
		},
		"a static leader waits for a new group": {
			instance: "a", responses: []any{dead, dead, dead, described("CompletingRebalance")},
			requests: 4, inEffect: true,
		},
		"a static leader of a stable group": {instance: "a", responses: []any{described("Stable")}, requests: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			requests, inEffect := leadOnMock(t, test.instance, test.responses...)

			if requests != test.requests || inEffect != test.inEffect {
				t.Errorf("got %d requests and a result: %t, want %d and %t",
					requests, inEffect, test.requests, test.inEffect)
			}
		})
	}
}
