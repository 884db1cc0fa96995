package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/segmentio/kafka-go"
)

// A modelGroup is a line of input for assignctl assign.
type modelGroup struct {
	Topics  map[string]int `json:"topics"`
	Members []modelMember  `json:"members"`
}

type modelMember struct {
	ID       string   `json:"id"`
	Instance string   `json:"instance,omitempty"`
	Topics   []string `json:"topics"`
}

func randomModelGroup(rng *rand.Rand) modelGroup {
	g := modelGroup{Topics: map[string]int{}}
	names := []string{"t", "t-1", "t.a", "T"}[:1+rng.IntN(4)]
	for _, name := range names {
		g.Topics[name] = 1 + rng.IntN(30)
	}

	mixed := rng.IntN(2) == 0
	for i := range 1 + rng.IntN(12) {
		m := modelMember{ID: fmt.Sprintf("m%x", rng.Uint64()), Topics: []string{}}
		if rng.IntN(3) == 0 {
			m.Instance = fmt.Sprint("pod-", i)
		}
		for _, name := range names {
			if !mixed || rng.IntN(2) == 0 {
				m.Topics = append(m.Topics, name)
			}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

func (g modelGroup) assign(balancer kafka.GroupBalancer) kafka.GroupMemberAssignments {
	var members []kafka.GroupMember
	for _, m := range g.Members {
		members = append(members, kafka.GroupMember{ID: m.ID, Topics: m.Topics})
	}
	var partitions []kafka.Partition
	for name, count := range g.Topics {
		for p := range count {
			partitions = append(partitions, kafka.Partition{Topic: name, ID: p})
		}
	}
	return balancer.AssignGroups(members, partitions)
}

func ownersByPartition(assignment kafka.GroupMemberAssignments) map[string]string {
	owners := map[string]string{}
	for member, owned := range assignment {
		for topic, partitions := range owned {
			for _, p := range partitions {
				owners[fmt.Sprint(topic, ":", p)] = member
			}
		}
	}
	return owners
}

// TestKafkaGoModels compares assignctl's models with kafka-go. It runs the
// command, because the models are internal to it.
func TestKafkaGoModels(t *testing.T) {
	assignctl := filepath.Join(t.TempDir(), "assignctl")
	build := exec.CommandContext(t.Context(), "go", "-C", "../../..", "build", "-o", assignctl, "./cmd/assignctl")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build = %v, want success:\n%s", err, out)
	}

	rng := rand.New(rand.NewPCG(1, 2))
	groups := make([]modelGroup, 2000)
	var input bytes.Buffer
	for i := range groups {
		groups[i] = randomModelGroup(rng)
		if err := json.NewEncoder(&input).Encode(groups[i]); err != nil {
			t.Fatal(err)
		}
	}

	for _, balancer := range []kafka.GroupBalancer{kafka.RangeGroupBalancer{}, kafka.RoundRobinGroupBalancer{}} {
		spec := "kafka-go-" + balancer.ProtocolName()
		var stderr bytes.Buffer
		assign := exec.CommandContext(t.Context(), assignctl, "assign", "--strategy", spec)
		assign.Stdin = bytes.NewReader(input.Bytes())
		assign.Stderr = &stderr
		out, err := assign.Output()
		if err != nil {
			t.Fatalf("assign --strategy %s = %v, want success:\n%s", spec, err, &stderr)
		}

		lines := json.NewDecoder(bytes.NewReader(out))
		for _, g := range groups {
			var line struct{ Assignment kafka.GroupMemberAssignments }
			if err := lines.Decode(&line); err != nil {
				t.Fatal(err)
			}
			got := ownersByPartition(line.Assignment)
			want := ownersByPartition(g.assign(balancer))
			if !maps.Equal(got, want) {
				t.Fatalf("%s: owners = %v, want %v, for %+v", spec, got, want, g)
			}
		}
	}
}
