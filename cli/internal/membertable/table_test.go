package membertable

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestApply(t *testing.T) {
	table, err := Parse("t.yaml", []byte(`
members:
  - labels: {tier: bronze}
  - {instance: gold-*, labels: {tier: gold, version: 1.10}}
  - {rack: "eu*", capacity: 2}
  - {instance: gold-1, rack: eu/a, capacity: 5}
  - {instance: "*", labels: {static: yes}}
`))
	if err != nil {
		t.Fatal(err)
	}
	type labels = map[string]string
	gold := labels{"tier": "gold", "version": "1.10", "static": "yes"}
	for _, c := range []struct {
		member   strategy.Member
		labels   labels
		capacity int32
	}{
		{strategy.Member{InstanceID: "gold-1", Rack: "eu/a"}, gold, 5},
		{strategy.Member{InstanceID: "gold-2", Rack: "eu/a", Capacity: 9}, gold, 2},
		{strategy.Member{InstanceID: "gold-1", Capacity: 9}, gold, 9},
		{strategy.Member{ID: "gold-1"}, labels{"tier": "bronze"}, 0},
		{strategy.Member{Labels: labels{"tier": "gold", "host": "h"}}, labels{"tier": "bronze", "host": "h"}, 0},
	} {
		m, sent := c.member, maps.Clone(c.member.Labels)
		table.Apply(&m)
		if !maps.Equal(m.Labels, c.labels) || m.Capacity != c.capacity || !maps.Equal(c.member.Labels, sent) {
			t.Errorf("%+v became %+v", c.member, m)
		}
	}
}

func TestUnmatched(t *testing.T) {
	const dead = "- {instance: A, rack: r, capacity: 2}\n"
	for count, want := range map[int]string{
		0: "", 1: `t: no member matches instance "A" in rack "r" (line 3)`, 7: "(line 7), and 2 more",
	} {
		table, err := Parse("t", []byte("members:\n- {instance: a*, capacity: 2}\n"+strings.Repeat(dead, count)))
		got := table.Unmatched([]strategy.Member{{}, {InstanceID: "a", Rack: "r"}})
		if err != nil || !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     `1:1: a member table starts with "members:"`,
		"- rack: a":                            `1:1: a member table starts with "members:"`,
		"member: []":                           `1:1: unknown field "member"; did you mean "members"?`,
		"members:":                             "1:9: members must be a list",
		"members: []\n---\nmembers: []":        "2:1: unexpected second YAML document",
		"members: [a]":                         "1:11: an entry must be a mapping",
		"members:\n- rack: a\n- capacity: 2":   "2:3: the entry sets neither",
		"members:\n- rack: a\n  rack: b":       `3:3: duplicate key "rack", first defined in line 2`,
		"members:\n- rack:\n  capacity: 2":     "2:8: rack must be one name",
		"members:\n- rack: [a, b]":             "2:9: rack must be one name",
		"members:\n- rack: a[":                 `2:9: rack "a[" is a malformed pattern`,
		"members:\n- rack: 'a '":               `2:9: rack "a " begins or ends with a space`,
		"members:\n- rack: *-a":                "quote a string that begins with *",
		"members:\n- rack: *":                  "quote a string that begins with *",
		"members:\n\t- rack: a":                "tabs cannot be used for indentation",
		"members:\n- labels: {a: ' b'}":        `2:15: a " b" begins or ends with a space`,
		"members:\n- capacity: 0":              `2:13: capacity "0" is not an integer from 1`,
		"members:\n- capacity: 1.5":            `2:13: capacity "1.5" is not an integer`,
		"members:\n- labels: tier=gold":        "2:11: labels must be a mapping",
		"members:\n- labels: {tier=gold}":      `2:12: label "tier=gold" needs one value`,
		"members:\n- labels: {a: &x b, c: *x}": "2:21: aliases",
	} {
		_, err := Parse("t.yaml", []byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), "t.yaml:") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("members:\n- {instance: a*, rack: b, capacity: 2, labels: {x: y}}")
	f.Add(`{"members": [{"rack": "[a-c]", "capacity": 1}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		table, err := Parse("t", []byte(text))
		g := strategy.Group{Members: []strategy.Member{{ID: "m", InstanceID: "a", Rack: "b"}}}
		table.ApplyAll(g.Members)
		if (table == nil) == (err == nil) || g.Check() != nil {
			t.Fatalf("table %v, error %v, member %+v", table, err, g.Members[0])
		}
	})
}

func TestCachedAppliesTheTableWithOneSearchPerMember(t *testing.T) {
	table, err := Parse("t.yaml", []byte(`members:
  - {instance: "a*", capacity: 2, labels: {tier: gold, zone: x}}
  - {rack: r, capacity: 3, labels: {zone: y}}`))
	if err != nil {
		t.Fatal(err)
	}
	members := []strategy.Member{
		{InstanceID: "a"}, {InstanceID: "a", Rack: "r"}, {Rack: "r", Labels: map[string]string{"own": "1"}},
		{Rack: "r"}, {InstanceID: "b", Capacity: 5},
	}
	cached := table.Cached()
	want := make([]strategy.Member, len(members))
	for i, m := range members {
		want[i] = m
		table.Apply(&want[i])
		cached(&m)
	}

	table.entries = nil // a second search would find nothing
	for i := range members {
		cached(&members[i])
	}

	if !reflect.DeepEqual(members, want) {
		t.Errorf("Cached() gives %+v, want %+v", members, want)
	}
}
