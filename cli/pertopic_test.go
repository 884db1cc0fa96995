package cli

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Brokers know only the name sticky, whichever aim the group has.
func TestStickyIsRightByEitherAim(t *testing.T) {
	for _, c := range []struct{ spec, loads, assumed string }{
		{"sticky", "loads 9..9, balanced ", "The model assumes even totals"},
		{"sticky?per_topic", "loads 6..12, balanced per topic", "The model assumes per_topic"},
		{"sticky?per_topic&cooperative", "loads 6..12, balanced per topic", "The model assumes per_topic"},
	} {
		t.Run(c.spec, func(t *testing.T) {
			t.Parallel()
			cluster := embeddedtest.Start(t, embedded.Options{},
				embedded.Topic{Name: "orders", Partitions: 12}, embedded.Topic{Name: "audit", Partitions: 6})
			live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
			member(t, cluster, "--topics orders,audit -s "+c.spec)
			member(t, cluster, "-s "+c.spec)
			awaitOutput(t, "group describe --assert-owned"+live, "Stable 2 ", c.loads)
			checkPreview(t, "group check"+live, "0 findings")
			checkPreview(t, "simulate"+live, c.spec+": 18 partitions on 2 members")
			checkPreview(t, "simulate --join 1"+live, c.assumed)
		})
	}
}
