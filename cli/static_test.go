package cli

import (
	"cmp"
	"context"
	"hash/fnv"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

const idDoubt = "depends on the member ids of static members"

// ranked deals partitions to the members in the order of a key. Each member
// sends the id that it was last told.
type ranked struct {
	key string
	id  string
}

func (r *ranked) Name() string                            { return "ranked" }
func (r *ranked) OnAssignment(received strategy.Received) { r.id = received.Member }
func (r *ranked) UserData([]string) ([]byte, error)       { return []byte(r.id), nil }

func (r *ranked) rank(m strategy.Member) uint32 {
	hash := fnv.New32a()
	switch r.key {
	case "id":
		hash.Write([]byte(m.ID))
	case "instance":
		hash.Write([]byte(cmp.Or(m.InstanceID, m.ID)))
	case "echo":
		if string(m.UserData) != m.ID {
			hash.Write([]byte(m.InstanceID))
		}
	case "random":
		return rand.Uint32()
	}
	return hash.Sum32()
}

func (r *ranked) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owners := table.Unowned()
	members := table.Group.Members
	for topic, details := range table.Group.Topics {
		readers := slices.Clone(table.Readers(topic))
		slices.SortStableFunc(readers, func(a, b int32) int {
			return cmp.Compare(r.rank(members[a]), r.rank(members[b]))
		})
		for p := range int(details.Partitions) {
			owners[table.Base(topic)+p] = readers[p%len(readers)]
		}
	}
	return table.Assignment(owners), nil
}

var registerRanked = sync.OnceFunc(func() {
	create := func(spec strategy.Spec) (strategy.Assignor, error) { return &ranked{key: spec.Argument}, nil }
	strategy.Register("ranked", strategy.Definition{Argument: "KEY", New: create})
})

func TestRelianceOnIDsOfStaticMembersIsADoubt(t *testing.T) {
	registerRanked()
	const deploy = "simulate --topics t=6 --members web-1,web-2 --static --deploy * -s "
	tests := []struct {
		name, command, rule string
		doubted             bool
	}{
		{name: "hash of the id", command: deploy + "ranked:id", doubted: true},
		{name: "cooperative", command: deploy + "ranked:id?cooperative", doubted: true},
		{
			name: "restart", doubted: true,
			command: "simulate --topics t=6 --members web-1,web-2 --static --restart web-2 -s ranked:id",
		},
		{name: "bench", command: "bench -w rolling/static/all --seeds 2 -s ranked:id", doubted: true},
		{name: "eligible", rule: `eligible: partition.number > 0 || member.id == "web-1"`, doubted: true},
		{name: "capacity", rule: `capacity: 'member.id == "web-1" ? 2 : 1'`, doubted: true},
		{name: "prefer", rule: `prefer: 'partition.number == 5 && member.id == "web-1" ? 1 : 0'`, doubted: true},
		{
			name: "one member of a large group", rule: `capacity: 'member.id == "member-77" ? 2 : 1'`, doubted: true,
			command: "simulate --topics t=2000 --members 100 --static --restart * -s rules:DIR/rule.yaml",
		},

		{name: "hash of the instance id", command: deploy + "ranked:instance"},
		{name: "id in user data", command: deploy + "ranked:echo"},
		{name: "random", command: strings.Replace(deploy, "web-1,web-2", "8", 1) + "ranked:random"},
		{name: "rule on the instance id", rule: `eligible: partition.number > 0 || member.instance == "web-1"`},
		{name: "no restart", command: "simulate --topics t=6 --members web-1,web-2 --static -s ranked:id"},
		{name: "bench with instance ids", command: "bench -w rolling/static/all --seeds 2 -s ranked:instance"},
		{
			name: "built-in strategies",
			command: "simulate --topics t=7,u=3 --members web,web-1,web-10,web-f --join a,instance=z --static " +
				"--deploy * -s sticky,range,range-even,roundrobin,uniform,broker-range,sarama-range,kafka-go-range",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := workspace{t: t, dir: t.TempDir()}
			w.write("rule.yaml", "name: r\n"+test.rule)
			command := cmp.Or(test.command, deploy+"rules:DIR/rule.yaml") + " --strict"
			if !test.doubted {
				w.run(0, command)
				return
			}

			_, stderr := w.run(3, command)
			w.expect(stderr, idDoubt, "Member.InstanceID", "member.instance", "1 doubt,")
		})
	}
}

func TestRecipesSurviveStaticRestarts(t *testing.T) {
	scenarios, err := filepath.Glob("../examples/rules/*.scenario.yaml")
	if len(scenarios) == 0 {
		t.Fatalf("found no recipe (%v), want some", err)
	}

	const command = "simulate --topics orders=50,ledger=4 --static --deploy * --members ledger-a,ledger-b," +
		"web,label.version=canary,web-1,label.version=canary,web-2,label.site=first -s rules:"
	for _, scenario := range scenarios {
		rules := strings.Replace(scenario, ".scenario", "", 1)
		_, stderr := workspace{t: t}.run(0, command+rules)
		if strings.Contains(stderr, idDoubt) {
			t.Errorf("%s: got %q, want no doubt about ids", rules, stderr)
		}
	}
}
