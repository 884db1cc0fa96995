package balance_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
)

// A hungClient gets no metadata until release is closed.
type hungClient struct {
	sarama.Client
	release chan struct{}
	cached  bool // it knows the replicas already
}

func (c hungClient) RefreshMetadata(...string) error {
	<-c.release
	return nil
}

func (hungClient) Config() *sarama.Config                     { return sarama.NewConfig() }
func (hungClient) Brokers() []*sarama.Broker                  { return nil }
func (hungClient) WritablePartitions(string) ([]int32, error) { return nil, nil }

func (c hungClient) Replicas(string, int32) ([]int32, error) {
	if c.cached {
		return nil, nil
	}
	return nil, c.RefreshMetadata()
}

// The rules need the racks of members and partitions.
func withZones(t *testing.T, client sarama.Client, logged *strings.Builder) soleMember {
	zones, err := rules.Parse("zones.yaml", []byte("name: zones\neligible: member.rack in partition.racks"))
	if err != nil {
		t.Fatal(err)
	}
	s := newStrategy(t, zones, host.Options{Logger: slog.New(slog.NewTextHandler(logged, nil))})
	s.Client = client
	s.Timeout = time.Second
	return s
}

func TestPlanFailsWithoutTheRacksThatItNeeds(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var logged strings.Builder
		client := hungClient{release: make(chan struct{})}
		defer close(client.release)

		_, err := withZones(t, client, &logged).Plan(
			groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})

		if !errors.Is(err, balance.ErrLookup) || !strings.Contains(logged.String(), "racks of partitions failed") {
			t.Errorf("Plan() = %v and logged\n%swant ErrLookup and a warning", err, &logged)
		}
	})
}

// The refresh hangs, so the leader uses its cache. That has no racks.
func TestStrategyLogsMissingInputs(t *testing.T) { tune.Bubble(t, logsMissingInputs) }

func logsMissingInputs(t *testing.T) {
	var logged strings.Builder
	client := hungClient{release: make(chan struct{}), cached: true}
	defer close(client.release)

	mustPlan(t, withZones(t, client, &logged),
		groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})

	for _, want := range []string{
		"racks of partitions failed; using the known ones",
		`partitions="t-0, t-1"`,
		"it reads members' racks and no member has one, it reads partitions' racks and none are known",
		`inputs="[member.rack partition.racks]"`,
	} {
		if !strings.Contains(logged.String(), want) {
			t.Errorf("Plan() logged\n%swant %s in it", &logged, want)
		}
	}
}
