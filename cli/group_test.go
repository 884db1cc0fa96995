package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A failed assertion prints the normal output and has its own exit code.
func TestMainAssertion(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "t", Partitions: 2, Records: []int{3}})
	if _, err := embeddedtest.Admin(t, c).AlterConsumerGroupOffsets("left", map[string]map[int32]sarama.OffsetAndMetadata{"t": {0: {Offset: 1}}}, nil); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	code := Main(context.Background(), []string{"group", "describe", "left", "--assert-owned", "--brokers", c.Addrs()[0]}, Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	if want := "assignctl: group left has no members; partitions without an owner: t:0,1\n"; code != exitAssertion ||
		errs.String() != want || !strings.Contains(out.String(), "NO MEMBER OWNS t:0,1\n") {
		t.Errorf("exit %d, %q\n%s", code, errs.String(), out.String())
	}
}

func TestCheckWithoutGroups(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{})
	var out, errs bytes.Buffer
	code := Main(t.Context(), []string{"group", "check", "--brokers", c.Addrs()[0]}, Streams{Out: &out, Err: &errs})
	const want = "doubt: nothing was checked: the cluster has no consumer groups"
	if code != exitOK || !strings.Contains(errs.String(), want) {
		t.Errorf("group check = exit %d, %q, want exit 0, %q", code, errs.String(), want)
	}
	strict := []string{"group", "check", "--strict", "--brokers", c.Addrs()[0]}
	if code := Main(t.Context(), strict, Streams{Out: &out, Err: &errs}); code != exitAssertion {
		t.Errorf("group check --strict = exit %d, want %d", code, exitAssertion)
	}
}
