package live_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// coordinated starts three brokers that map groups to coordinators as Kafka
// does. The callback runs before each FindCoordinator response, and may change
// the coordinator that it names.
func coordinated(t *testing.T, answer func(group string, leader int32) int32) (*embedded.Cluster, *connect.Client) {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{Brokers: 3}, embedded.Topic{Name: grouplog.Topic, Partitions: 50})
	for p := range int32(50) {
		embeddedtest.Move(t, c, grouplog.Topic, p, p%3)
	}
	hosts := c.Addrs()
	embeddedtest.Control(t, c.Fake(), kmsg.FindCoordinator, func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		r := req.(*kmsg.FindCoordinatorRequest)
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		resp.NodeID = answer(r.CoordinatorKey, grouplog.Partition(r.CoordinatorKey, 50)%3)
		if resp.NodeID < 0 {
			resp.ErrorCode = -int16(resp.NodeID)
			return resp, nil, true
		}
		host, port, _ := strings.Cut(hosts[resp.NodeID], ":")
		resp.Host = host
		_, err := fmt.Sscan(port, &resp.Port)
		return resp, err, true
	})
	return c, dial(t, c)
}

func same(_ string, leader int32) int32 { return leader }

// place formats each group's coordinator and replicas as text.
func place(p *live.Placement) string {
	var b strings.Builder
	for i := range p.Groups {
		g := &p.Groups[i]
		fmt.Fprintf(&b, "%s:", g.Group)
		if at := p.Of(g.Group); at != nil {
			fmt.Fprintf(&b, " replicas %d, %d in sync,", len(at.Replicas), len(at.InSync))
			if at.Leader != nil {
				fmt.Fprintf(&b, " led by %d,", at.Leader.ID)
			}
		}
		if g.Broker != nil {
			fmt.Fprintf(&b, " broker %d,", g.Broker.ID)
		}
		agrees, known := p.Agrees(i)
		fmt.Fprintf(&b, " agrees %v %v, listed %v, %v\n", agrees, known, g.Listed, g.Err)
	}
	return b.String()
}

func TestCoordinators(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := coordinated(t, same)
		embeddedtest.Control(t, c.Fake(), kmsg.ListGroups, func(req kmsg.Request) (kmsg.Response, error, bool) {
			c.Fake().KeepControl()
			resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
			resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "coord-g1", ProtocolType: "consumer"}}
			return resp, nil, true
		})
		p, names, err := live.Coordinators(t.Context(), client, []string{"coord-g1", "coord-g2", "coord-g3"})
		if err != nil {
			t.Fatal(err)
		}
		want := `coord-g1: replicas 3, 3 in sync, led by 1, broker 1, agrees true true, listed true, <nil>
coord-g2: replicas 3, 3 in sync, led by 0, broker 0, agrees true true, listed false, <nil>
coord-g3: replicas 3, 3 in sync, led by 2, broker 2, agrees true true, listed false, <nil>
`
		if got := place(p); got != want || len(p.Partitions) != 50 || fmt.Sprint(names) != "[coord-g1]" {
			t.Errorf("%d partitions, names %q\n%swant\n%s", len(p.Partitions), names, got, want)
		}
		if b := p.Groups[0].Broker; b.Addr != c.Addrs()[1] || p.Of("coord-g1").Leader.Addr != b.Addr {
			t.Errorf("%+v, not at %s", b, c.Addrs()[1])
		}
	})
}

// The lookup is retried if the coordinator is unavailable or does not lead the
// group's offsets partition. A lasting mismatch is reported.
func TestCoordinatorsMove(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		asked := 0
		_, client := coordinated(t, func(group string, leader int32) int32 {
			switch group {
			case "coord-g1":
				asked++
				switch asked {
				case 1:
					return -int32(kerr.CoordinatorNotAvailable.Code)
				case 2:
					return (leader + 1) % 3
				}
			case "coord-g2":
				return (leader + 1) % 3
			}
			return leader
		})
		p, _, err := live.Coordinators(t.Context(), client, []string{"coord-g1"})
		if err != nil || asked != 3 || !strings.Contains(place(p), "agrees true true") {
			t.Errorf("asked %d times, %s, %v", asked, place(p), err)
		}
		p, _, err = live.Coordinators(t.Context(), client, []string{"coord-g2"})
		if err != nil || !strings.Contains(place(p), "led by 0, broker 1, agrees false true") {
			t.Errorf("%s, %v", place(p), err)
		}
	})
}

// Missing ACLs are reported, and the information that the user may see is still
// returned.
func TestCoordinatorsDenied(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := coordinated(t, func(group string, leader int32) int32 {
			if group == "secret" {
				return -int32(kerr.GroupAuthorizationFailed.Code)
			}
			return leader
		})
		p, _, err := live.Coordinators(t.Context(), client, []string{"secret", "coord-g1"})
		if err != nil {
			t.Fatal(err)
		}
		if g := p.Groups[0]; !errors.Is(g.Err, connect.ErrDenied) ||
			!strings.Contains(g.Err.Error(), "Describe on Group secret") || p.Groups[1].Broker == nil {
			t.Errorf("%s", place(p))
		}
		embeddedtest.Inject(t, c.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: grouplog.Topic,
			Err: kerr.TopicAuthorizationFailed, Count: -1})
		p, _, err = live.Coordinators(t.Context(), client, []string{"coord-g1"})
		if err != nil || !errors.Is(p.Unknown, connect.ErrDenied) ||
			!strings.Contains(p.Unknown.Error(), "Describe on Topic __consumer_offsets") {
			t.Errorf("%+v, %v", p, err)
		}
		if got, want := place(p), "coord-g1: broker 1, agrees false false, listed false, <nil>\n"; got != want {
			t.Errorf("%swant\n%s", got, want)
		}
	})
}

// No FindCoordinator request is sent while __consumer_offsets is missing,
// because the request would create that topic.
func TestCoordinatorsOfNobody(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := start(t)
		c.Fake().ControlKey(int16(kmsg.FindCoordinator), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.Fake().KeepControl()
			t.Error("a coordinator is asked for")
			return nil, nil, false
		})
		p, names, err := live.Coordinators(t.Context(), client, []string{"g"})
		if err != nil || len(p.Partitions) != 0 || p.Unknown != nil || names != nil || p.Of("g") != nil {
			t.Errorf("%+v, %q, %v", p, names, err)
		}
	})
}
