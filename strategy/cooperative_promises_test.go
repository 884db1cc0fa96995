package strategy

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/call"
)

// groupRecorder is an assignor that records its input and moves no partitions.
type groupRecorder struct{ group *Group }

func (*groupRecorder) Name() string { return "recorder" }

func (r *groupRecorder) Assign(_ context.Context, g *Group) (Assignment, error) {
	r.group = g
	t, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}
	return t.Assignment(t.Keepers()), nil
}

func expecting(m Member, partitions ...int32) Member {
	m.Expecting = []TopicPartitions{list("t", partitions...)}
	return m
}

func releasing(m Member, partitions ...int32) Member {
	m.Releasing = []TopicPartitions{list("t", partitions...)}
	return m
}

// ownerIDs returns the id of each partition's owner, or "" if it has none.
func ownerIDs(table *Table) []string {
	ids := make([]string, table.Len())
	for i := range ids {
		if owner := table.Owner(i); owner >= 0 {
			ids[i] = table.Group.Members[owner].ID
		}
	}
	return ids
}

// The wrapped assignor sees a promised partition as owned by the member that
// expects it, unless the promise can no longer be kept.
func TestCooperativeKeepsPromises(t *testing.T) {
	topics := []string{"t"}
	cases := []struct {
		name    string
		members []Member
		owners  []string // each partition's owner in the wrapped assignor's input
	}{
		{
			name:    "already revoked",
			members: []Member{claim("a", 4, topics, 0), expecting(claim("b", 4, topics), 1)},
			owners:  []string{"a", "b", ""},
		},
		{
			name:    "being released",
			members: []Member{releasing(claim("a", 4, topics, 0, 1), 1), expecting(claim("b", 4, topics), 1)},
			owners:  []string{"a", "b", ""},
		},
		{
			name:    "still owned",
			members: []Member{claim("a", 4, topics, 0, 1), expecting(claim("b", 4, topics), 1, 2)},
			owners:  []string{"a", "a", "b"},
		},
		{
			name:    "promised twice",
			members: []Member{expecting(claim("a", 4, topics), 1), expecting(claim("b", 4, topics), 1, 2)},
			owners:  []string{"", "", "b"},
		},
		{
			name:    "not subscribed any more",
			members: []Member{claim("a", 4, topics, 0), expecting(claim("b", 4, []string{"u"}), 1)},
			owners:  []string{"a", "", ""},
		},
		{
			name:    "expected by a draining member",
			members: []Member{claim("a", 4, topics, 0), draining(expecting(claim("b", 4, topics), 1))},
			owners:  []string{"a", "", ""},
		},
		{
			name:    "expected by a draining member and another",
			members: []Member{draining(expecting(claim("a", 4, topics), 0, 1)), expecting(claim("b", 4, topics), 1)},
			owners:  []string{"", "b", ""},
		},
		{
			name:    "expected by the first",
			members: []Member{expecting(claim("a", 4, topics), 1), claim("b", 4, topics, 0)},
			owners:  []string{"b", "a", ""},
		},
		{
			name:    "beside a dispute",
			members: []Member{claim("a", 4, topics, 0), claim("b", 4, topics, 0), expecting(claim("c", 4, topics), 1)},
			owners:  []string{"", "c", ""},
		},
		{
			name:    "beside one of a former subscriber",
			members: []Member{claim("a", 4, []string{"u"}, 0), expecting(claim("b", 4, topics), 1)},
			owners:  []string{"", "b", ""},
		},
		{
			name:    "disputed",
			members: []Member{claim("a", 4, topics, 1), claim("b", 4, topics, 1), expecting(claim("c", 4, topics), 1)},
			owners:  []string{"", "", ""},
		},
		{
			name:    "partitions that do not exist",
			members: []Member{claim("a", 4, topics, 0), expecting(claim("b", 4, topics), 7, -1)},
			owners:  []string{"a", "", ""},
		},
		{
			name:    "of an older generation",
			members: []Member{claim("a", 4, topics, 0), expecting(claim("b", 2, topics), 1)},
			owners:  []string{"a", "b", ""},
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			g := oneTopic(3, c.members...)
			before := g.Clone()
			inner := &groupRecorder{}

			assignment := mustAssign(t, Cooperative(inner), g)

			if !reflect.DeepEqual(g, before) {
				t.Errorf("group after Assign = %+v, want it unchanged: %+v", g, before)
			}
			if got := inner.group.Members[0].Expecting; got != nil {
				t.Errorf("the wrapped assignor sees Expecting = %v, want nil", got)
			}
			if got := ownerIDs(mustTabulate(t, inner.group)); !slices.Equal(got, c.owners) {
				t.Errorf("the wrapped assignor sees the owners %q, want %q", got, c.owners)
			}
			checkClaimsAreRespected(t, g, assignment)
		})
	}
}

// checkClaimsAreRespected checks that no member gets a partition that another
// claims. The group must have one topic.
func checkClaimsAreRespected(t *testing.T, g *Group, a Assignment) {
	t.Helper()
	for _, claimant := range g.Members {
		if len(claimant.Owned) == 0 {
			continue
		}

		for _, p := range claimant.Owned[0].Partitions {
			hasPartition := func(tp TopicPartitions) bool { return slices.Contains(tp.Partitions, p) }
			for id, partitions := range a.Members {
				if id != claimant.ID && slices.ContainsFunc(partitions, hasPartition) {
					t.Errorf("%s gets t-%d, want it withheld while %s owns it", id, p, claimant.ID)
				}
			}
		}
	}
}

func TestContextTellsOfTheCooperativeRound(t *testing.T) {
	var isCooperative, hasPromises bool
	inner := funcAssignor{"inner", func(ctx context.Context, g *Group) (Assignment, error) {
		isCooperative = call.From(ctx).Cooperative
		hasPromises = call.From(ctx).Promises
		return validAssign(ctx, g)
	}}
	plain := reader("a", "t")
	cases := map[string]struct {
		assignor              Assignor
		member                Member
		cooperative, promises bool
	}{
		"eager":        {assignor: inner, member: expecting(plain, 0)},
		"first round":  {assignor: Cooperative(inner), member: plain, cooperative: true},
		"second round": {assignor: Cooperative(inner), member: expecting(plain, 0), cooperative: true, promises: true},
	}

	for name, c := range cases {
		mustAssign(t, c.assignor, oneTopic(1, c.member))

		if isCooperative != c.cooperative || hasPromises != c.promises {
			t.Errorf("%s: Cooperative, Promises = %t, %t, want %t, %t",
				name, isCooperative, hasPromises, c.cooperative, c.promises)
		}
	}
}
