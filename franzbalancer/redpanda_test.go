package franzbalancer_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/rules"
)

// startPinning starts a static member, whose rules file gives the partitions below
// a number to the instance "b", and the others to "a".
func (f *fleet) startPinning(proxy *faultnet.Proxy, instance string, below int) *kgo.Client {
	path := filepath.Join(f.t.TempDir(), "p.yaml")
	const text = "name: p\neligible: (partition.number < %d) == (member.instance == \"b\")"
	f.must(os.WriteFile(path, fmt.Appendf(nil, text, below), 0o600))
	file, err := rules.Open(path, quiet)
	f.must(err)

	track := func(owns bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
			f.own(instance, partitionlist.FromMap(p), owns)
		}
	}
	dial := func(_ context.Context, network, addr string) (net.Conn, error) { return proxy.Dial(network, addr) }
	return f.startVirtual(file, franzbalancer.Options{}, kgo.InstanceID(instance), kgo.Dialer(dial),
		kgo.OnPartitionsAssigned(track(true)), kgo.OnPartitionsRevoked(track(false)))
}

func TestStaticGroupGetsNewRulesInOneRebalance(t *testing.T) {
	for name, edit := range map[string]func(*faultnet.Exchange){
		"Kafka": nil, "Redpanda": new(faultnet.Redpanda).Edit,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			f := newFleet(t)
			proxy := faultnet.New(embeddedtest.Dialer{}.DialContext)
			proxy.SetEdit(edit)
			start := func(instance string, below int) *kgo.Client {
				defer time.Sleep(time.Minute)
				return f.startPinning(proxy, instance, below)
			}
			a := start("a", 1)
			b := start("b", 1)
			f.settle(map[string]int{"a": 10, "b": 2})

			b.Close()
			start("b", 2)
			a.Close()
			a = start("a", 2)

			f.settle(map[string]int{"a": 8, "b": 4})
			if got := generationOf(a); got != 3 {
				t.Errorf("the generation = %d, want 3: one for each member's join, and one for the rules", got)
			}
		})
	}
}
