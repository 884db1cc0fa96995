package rules_test

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// startedWith returns a group of four partitions without owners. It has one
// member for each value of the label x.
func startedWith(values ...string) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 4}}}
	for m, x := range values {
		g.Members = append(g.Members, strategy.Member{
			ID: strconv.Itoa(m), Topics: []string{"t"}, Labels: map[string]string{"x": x},
		})
	}
	return g
}

func TestMisreadingThatChangesNoResultIsNoError(t *testing.T) {
	for _, c := range []struct {
		eligible string
		labels   []string
		want     []int
	}{
		{`member.labels.x >= "1.10.0" && member.labels.x < "1.20.0"`, []string{"1.9.0", "1.12.0"}, []int{0, 4}},
		{`member.labels.x >= "16Gi" && member.labels.x <= "64Gi"`, []string{"8Gi", "32Gi"}, []int{0, 4}},
		{`member.labels.x >= "v1.9" || member.labels.x startsWith "v1.1"`, []string{"v1.9", "v1.10"}, []int{2, 2}},
		{`float(member.labels.x) in 1..2 || member.labels.x == "1.5"`, []string{"1.5", "3"}, []int{4, 0}},
	} {
		t.Run(c.eligible, func(t *testing.T) {
			got, _ := settle(t, mustNew(t, rules.Config{Eligible: c.eligible}), startedWith(c.labels...))

			if !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestMisreadingLeavesNoPartitionUnread(t *testing.T) {
	for _, config := range []rules.Config{
		{Eligible: `member.labels.x >= "16Gi" || partition.number > 0`},
		{Limit: `member.labels.x >= "16Gi" ? 8 : 4`},
		{Together: `partition.number * 0.5 in 0..1 ? 0 : partition.number`},
	} {
		var log strings.Builder
		config.Name = "test"
		config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		policy, err := rules.New(config)
		if err != nil {
			t.Fatalf("New() = %v, want no error", err)
		}
		if _, err := policy.Assign(t.Context(), startedWith("8Gi")); err == nil {
			t.Errorf("%+v: Assign() succeeded, want an error", config)
		}

		for _, a := range []strategy.Assignor{strategy.Fallback(policy), sticky.Assignor{Within: policy}} {
			if got, _ := settle(t, a, startedWith("8Gi")); got[0] != 4 {
				t.Errorf("%+v: %T assigned %d partitions, want 4", config, a, got[0])
			}
		}
		if !strings.Contains(log.String(), "level=WARN") {
			t.Errorf("%+v: logged %q, want a warning", config, log.String())
		}
	}
}
