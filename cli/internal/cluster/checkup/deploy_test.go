package checkup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// deploying returns the members a, b and c. Each letter of owners names the owner
// of a partition.
func deploying(owners string, roles deploy.Roles) *live.Group {
	g := group(0, 0)
	g.Protocol = "cooperative-sticky"
	g.Members = nil
	g.Deploy = roles
	topic := &g.Topics[0]
	topic.Owner = nil
	topic.Committed = make([]int64, len(owners))
	topic.End = make([]int64, len(owners))
	owned := map[string][]strategy.TopicPartition{}
	for p, id := range strings.Split(owners, "") {
		topic.Owner = append(topic.Owner, int32(strings.Index("abc", id)))
		owned[id] = append(owned[id], strategy.TopicPartition{Topic: "t", Partition: int32(p)})
	}
	for _, id := range []string{"a", "b", "c"} {
		stops := roles[id].Name == deploy.AwaitsSuccessor || roles[id].Name == deploy.Predecessor
		m := live.Member{ID: id, Topics: []string{"t"}, Owned: strategy.ByTopic(owned[id]), Draining: stops}
		g.Members = append(g.Members, m)
	}
	return g
}

// revisionHistory has a generation for each word, and in it a member with each
// letter as its revision.
func revisionHistory(t *testing.T, words string) *stored.Activity {
	a := &stored.Activity{}
	for i, word := range strings.Fields(words) {
		state := &grouplog.GroupValue{Generation: int32(i + 1), Protocol: "cooperative-sticky"}
		for _, revision := range word {
			u := protocol.UserData{Rollout: protocol.Rollout{Revision: string(revision)}}
			data, err := u.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			s := protocol.Subscription{UserData: data}
			data, err = s.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			state.Members = append(state.Members, grouplog.GroupMember{Subscription: data})
		}
		a.Add(&stored.Entry{Record: grouplog.Record{State: state}})
	}
	return a
}

func TestDeployIsNoFaultAndHidesNone(t *testing.T) {
	starts := deploy.Roles{"c": {Name: deploy.AwaitsPredecessor}}
	stops := deploy.Roles{"a": {Name: deploy.AwaitsSuccessor}}
	paired := deploy.Roles{"a": {Name: deploy.Predecessor, Partner: "c"}, "c": {Name: deploy.Successor, Partner: "a"}}
	for name, c := range map[string]struct {
		owners  string
		roles   deploy.Roles
		history string
		want    []Kind
	}{
		"a new member waits":      {"aaabbb", starts, "", nil},
		"a stopping member waits": {"aabbcc", stops, "", nil},
		"a successor warms up":    {"aaabbb", paired, "", nil},
		"the others are uneven":   {"aaaaab", starts, "", []Kind{Unbalanced}},
		"a partition is unowned":  {"aaabb-", starts, "", []Kind{Unowned}},
		"members are replaced":    {"aaabbb", starts, "112 112 112 12 122", nil},
		"a new member crashes":    {"aaabbb", starts, "112 11 112 11 112", []Kind{Unstable}},
	} {
		var r Report
		w := newWatched(deploying(c.owners, c.roles), revisionHistory(t, c.history), time.Time{}, time.Now(), 0)
		r.addFindings(w, &Options{})
		var kinds []Kind
		for _, f := range r.Findings {
			kinds = append(kinds, f.Kind)
		}
		if !slices.Equal(kinds, c.want) || !strings.Contains(strings.Join(r.Notes, ""), "a deploy is under way") {
			t.Errorf("%s: findings %+v, notes %q", name, r.Findings, r.Notes)
		}
	}
}
