package cli

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// putRules replaces a rules file, and returns the version of the new rules.
func putRules(t *testing.T, file, text string) string {
	t.Helper()
	err := os.WriteFile(file+".new", []byte(text), 0o600)
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:12]
}

// The fake cluster stores no group records, so the test does.
func TestDescribeShowsLeaderAndPolicy(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{},
		embedded.Topic{Name: "orders", Partitions: 4}, embedded.Topic{Name: grouplog.Topic, Partitions: 3})
	describe := "group describe --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	file := filepath.Join(t.TempDir(), "r.yaml")
	version := putRules(t, file, "name: p\n")
	member(t, cluster, "-s rules:"+file)
	awaitOutput(t, describe, "POLICY .* "+version+" 4 ", "when it last joined", "leader is not known: .* no record")
	text := awaitOutput(t, describe+" -o json", `"policy":"`+version+`"`)
	id := regexp.MustCompile(`"members":\[\{"id":"(.*?)"`).FindStringSubmatch(text)[1]

	store := func(leader string) {
		past := embedded.StoredGroup{Group: "g", Generations: []embedded.Generation{{Members: []string{leader}}}}
		err := cluster.Store(t.Context(), past)
		if err != nil {
			t.Fatal(err)
		}
	}
	store("earlier-1")
	checkPreview(t, describe, "has other members")
	store(id)
	checkPreview(t, describe+" -o wide", "leader: "+id)
	checkPreview(t, describe+" -o json", `"leader":"`+id+`"`)
}

func TestPreviewSaysThatAnEditIsRejected(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	inUse, next := filepath.Join(t.TempDir(), "r.yaml"), filepath.Join(t.TempDir(), "next.yaml")
	putRules(t, inUse, "name: p\neligible: partition.number < 3\n")
	member(t, cluster, "-s rules:"+inUse+"?cooperative")
	awaitOutput(t, "group describe"+live, "orders:0-2")

	const (
		drops    = "name: p\neligible: partition.number < 1\n"
		fails    = "name: p\nweight: 1 % partition.number\n"
		rejected = "would reject .* without an owner "
	)
	for _, c := range []struct {
		rules, flags string
		code         int
		want         string // "" if the edit is accepted
	}{
		{drops, "?cooperative", exitOK, rejected + `\(2 ineligible\): orders-1, orders-2\. .*allow_unread`},
		{drops, " --join 1", exitOK, rejected + ".* REBALANCES "},
		{drops, " --what-if members=1..2", exitOK, rejected + ".* MEMBERS "},
		{drops, "?cooperative -o json", exitOK, `"rejected":"it would leave partitions without an owner`},
		{drops + "allow_unread: partition.number == 2", "?cooperative", exitOK, rejected + `\S+ \S+ orders-1\. `},
		{drops + "allow_unread: partition.number > 0", "?cooperative", exitOK, ""},
		{"name: p\neligible: partition.number != 3\n", "?cooperative", exitOK, ""}, // orders-3 is unread already
		{"name: p\nlimit: 3\n", "?cooperative --join 1 --leave assignctl*", exitOK, ""},
		{fails, "?cooperative", exitError, "would reject .* it fails"},
		{"name: q\n", "?cooperative", exitOK, "is no edit .* protocol name"},
	} {
		putRules(t, next, c.rules)
		var out printed
		args := strings.Fields("simulate" + live + " -s rules:" + next + c.flags)
		code := Main(t.Context(), args, Streams{In: strings.NewReader(""), Out: &out, Err: &out})
		got := strings.Join(strings.Fields(out.String()), " ")
		if code != c.code || !regexp.MustCompile(c.want).MatchString(got) ||
			c.want == "" && strings.Contains(got, "reject") {
			t.Errorf("%q%s: got exit code %d and:\n%s\nwant %d and %q", c.rules, c.flags, code, &out, c.code, c.want)
		}
	}
}

func TestExplainNoticesStaleRules(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	inUse, copied := filepath.Join(t.TempDir(), "r.yaml"), filepath.Join(t.TempDir(), "copy.yaml")
	const current = "name: p\neligible: partition.number < 3\n"
	version := putRules(t, inUse, current)
	member(t, cluster, "-s rules:"+inUse)
	awaitOutput(t, "group describe"+live, "orders:0-2")

	for _, c := range []struct {
		name, rules string
		code        int
		stale       bool
	}{
		{name: "the same text", rules: current, code: exitOK},
		{name: "the same result", rules: "name: p\neligible: partition.number != 3\n", code: exitOK, stale: true},
		{name: "another result", rules: "name: p\n", code: exitError, stale: true},
	} {
		own := putRules(t, copied, c.rules)
		var out printed
		args := strings.Fields("explain --topic orders:0" + live + " -s rules:" + copied)
		code := Main(t.Context(), args, Streams{In: strings.NewReader(""), Out: &out, Err: &out})

		got := strings.Join(strings.Fields(out.String()), " ")
		stale := strings.Contains(got, "it has version "+own+", but 1 member last joined with "+version)
		if code != c.code || stale != c.stale {
			t.Errorf("%s: got exit code %d and:\n%s\nwant %d, and stale = %v", c.name, code, &out, c.code, c.stale)
		}
	}
}
