//go:build kafka

package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestKafkaToolsShowAnEdit(t *testing.T) {
	s := startSuite(t, kafkatest.Config{})
	s.populate(t)
	live := " --group g --brokers " + s.Addrs()[0]
	start := func(flags string) {
		args := strings.Fields("consume --topics payments --no-records --heartbeat 200ms " + flags + live)
		ended := make(chan answer)
		go func() { ended <- runMain(t.Context(), "", args...) }()
		t.Cleanup(func() { <-ended })
	}
	leaders, followers := filepath.Join(t.TempDir(), "r.yaml"), filepath.Join(t.TempDir(), "r.yaml")
	first := putRules(t, leaders, "name: p\n")
	other := putRules(t, followers, "name: p # another version\n")
	start("--static b --label tier=gold -s rules:" + leaders + "?cooperative")
	s.settled(t, "g", 1)
	start("--static a -s rules:" + followers + "?cooperative")
	awaitOutput(t, "group describe"+live, "leader: b-", other+" 2 .*"+first+" 2 ")

	edited := putRules(t, leaders, "name: p\neligible: member.labels.tier == 'gold'\n")
	awaitOutput(t, "group describe"+live, "leader: b-", other+" 0 .*"+edited+" 4 ")
	awaitOutput(t, "history"+live, `the leader has another policy version; changed b-\S+ \(policy `+edited+`\)`)
	awaitOutput(t, "history -o json"+live, `"cause":"policy"`, `"policy":"`+edited+`"`)
}
