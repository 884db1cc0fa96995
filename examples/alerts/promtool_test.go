//go:build promtool

package alerts

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

type object = map[string]any

// A history holds series in promtool's notation, with a sample each minute.
type history map[string]string

// add adds a series of a member of the group g.
func (h history) add(instance, metric, labels, values string) history {
	h[fmt.Sprintf(`assignkit_consumer_%s{group="g",instance=%q,%s}`, metric, instance, labels)] = values
	return h
}

const inPartition = `topic="t",partition="0"`

// evaluate has promtool check a query's result at a minute of a history. The
// result is given as values by labels.
func evaluate(t *testing.T, h history, minute int, query string, want map[string]float64) {
	t.Helper()
	var series, samples []object
	for name, values := range h {
		series = append(series, object{"series": name, "values": values})
	}
	for labels, value := range want {
		samples = append(samples, object{"labels": labels, "value": value})
	}
	rules, err := filepath.Abs(alertsFile)
	check := object{"expr": query, "eval_time": fmt.Sprint(minute, "m"), "exp_samples": samples}
	test := object{"interval": "1m", "input_series": series, "promql_expr_test": []object{check}}
	suite := object{"rule_files": []string{rules}, "evaluation_interval": "30s", "tests": []object{test}}
	text, _ := json.Marshal(suite) // it has only text and numbers
	file := filepath.Join(t.TempDir(), "test.yaml")
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Fatalf("writing the test: %v, want no error", err)
	}
	output, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput()
	if err != nil {
		t.Errorf("promtool: %v, want %v\n%s", err, want, output)
	}
}

// expectAlerts checks which alerts have fired up to a minute.
func expectAlerts(t *testing.T, h history, minute int, names ...string) {
	t.Helper()
	want := map[string]float64{}
	for _, name := range names {
		want[fmt.Sprintf("{alertname=%q}", name)] = 1
	}
	evaluate(t, h, minute, `max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))`, want)
}

// member adds a stable member that reads. It runs from one minute to another.
func (h history) member(instance string, from, to int) history {
	h.add(instance, "member_state", `state="stable"`, during(from, to, func(int) int { return 1 }))
	return h.add(instance, "position", inPartition, during(from, to, func(minute int) int { return minute }))
}

// during returns the values of a series that exists from one minute to another.
func during(from, to int, value func(minute int) int) string {
	values := slices.Repeat([]string{"_"}, from)
	for minute := from; minute < to; minute++ {
		values = append(values, strconv.Itoa(value(minute)))
	}
	return strings.Join(append(values, "stale"), " ")
}

// crashLoop has members that read for a moment every few minutes, from minute 20.
func crashLoop() history {
	h := history{}.member("a", 0, 20)
	return h.member("b", 21, 22).member("c", 25, 26)
}

// oneUnread has a member that reads on, while partition 1 loses its reader.
func oneUnread() history {
	h := history{}.member("a", 0, 40).add("a", "assigned_partitions", `topic="t"`, "1x40")
	return h.add("b", "position", `topic="t",partition="1"`, "1+1x19 stale")
}

// deploy replaces each member in turn, from minute 70. Each replacement causes the
// given number of first rounds, and two second ones.
func deploy(members, perMinute, rounds int) history {
	const begins, ends = 70, 200
	h := history{}
	replaced := func(minute int) int { return min(max(minute-begins, 0)*perMinute, members) }
	add := func(instance string, from, to int) {
		h.member(instance, from, to)
		for reason, n := range map[string]int{"group": rounds, "announced": 2} {
			count := func(minute int) int { return n * (replaced(minute) - replaced(from)) }
			h.add(instance, "rebalances_total", fmt.Sprintf("reason=%q", reason), during(from, to, count))
		}
	}
	for i := range members {
		add(fmt.Sprint("old", i), 0, begins+i/perMinute+2)
		add(fmt.Sprint("new", i), begins+i/perMinute, ends)
	}
	return h
}

// flapping has a steady group, and a member that restarts every 4 minutes from
// minute 70. Each restart causes two rebalances.
func flapping(members int) history {
	h := history{}
	for i := range members {
		count := func(minute int) int { return max(minute-70, 0) / 4 * 2 }
		name := strconv.Itoa(i)
		h.member(name, 0, 200).add(name, "rebalances_total", `reason="group"`, during(0, 200, count))
	}
	age := func(minute int) int { return max(minute-70, 0) % 4 }
	return h.member("flaps", 0, 200).add("flaps", "rebalances_total", `reason="group"`, during(0, 200, age))
}

// restartsUnderWrapper has members that keep their label instance, as those of
// a StatefulSet do, and that report no state. From minute 70, one restarts each
// minute, in the given order. Each restart causes four rebalances.
func restartsUnderWrapper(members int, order []int) history {
	h := history{}
	for member := range members {
		count := func(minute int) int {
			rebalances := 2
			for _, restarted := range order[:min(max(minute-70, 0), len(order))] {
				rebalances += 4
				if restarted == member {
					rebalances = 2
				}
			}
			return rebalances
		}
		h.add(strconv.Itoa(member), "rebalances_total", `reason="group"`, during(0, 200, count))
	}
	return h
}

// deadLetters has a member that reads a record each minute.
func deadLetters(values string) history {
	return history{}.member("a", 0, 200).add("a", "handler_failures_total", `next="dead_letter"`, values)
}

// allowedUnread has a topic that the policy leaves unread from minute 20.
func allowedUnread() history {
	h := history{}.member("a", 0, 200).add("a", "position", `topic="u",partition="0"`, "1x19 stale")
	h.add("a", "assigned_partitions", `topic="u"`, "1x19 0x180")
	return h.add("a", "allowed_unread_partitions", `topic="u"`, during(20, 200, func(int) int { return 1 }))
}

// promtool cannot pause its rules. So this feeds the alerts' expressions with what
// Prometheus has recorded just after an outage of four minutes.
func TestOutageOfPrometheusIsSilent(t *testing.T) {
	const recorded = "1x20 _x4 1"
	h := history{
		`group:fed_position:count{group="g"}`:                                   recorded,
		`group_topic_partition:fed_position:max{group="g",` + inPartition + "}": recorded,
		"fed:evaluated": recorded,
	}.add("a", "assigned_partitions", `topic="t"`, "1x30")
	const required = "assignkit:required_samples:5m"
	expressions := map[string]string{}
	for _, r := range allRules(t) {
		expressions[r.Alert+r.Record] = r.Expr
	}
	fed := strings.NewReplacer(":assignkit_consumer_", ":fed_", "assignkit:", "fed:")
	for _, alert := range []string{"GroupDown", "PartitionsNotRead"} {
		query := strings.ReplaceAll(expressions[alert], required, "abs("+expressions[required]+")")
		evaluate(t, h, 25, fed.Replace(query), nil)
	}
}

func TestEveryAlertFires(t *testing.T) {
	one := func(metric, labels, values string) history { return history{}.add("a", metric, labels, values) }
	cases := map[string]struct {
		history
		minute int
	}{
		"GroupDown":            {crashLoop(), 25},
		"PartitionsNotRead":    {oneUnread(), 25},
		"NobodyHasPartitions":  {one("assigned_partitions", `topic="t"`, "0x10"), 6},
		"PartitionsUnassigned": {one("unassigned_partitions", "", "2x10"), 6},
		"PartitionStalled":     {one("last_progress_timestamp_seconds", inPartition, "0x10"), 6},
		"PartitionNotFetched": {
			one("last_fetch_timestamp_seconds", inPartition, "0x10").add("a", "buffered_bytes", inPartition, "0x10"), 3,
		},
		"RecordsWaitTooLong":      {one("oldest_record_age_seconds", inPartition, "0+60x30"), 22},
		"LagGrows":                {one("lag_records", inPartition, "20000+100x40"), 35},
		"MemberNotStable":         {one("member_state", `state="stable"`, "0x20"), 11},
		"GroupRebalancesTooOften": {flapping(30), 125},
		"CommitsFail":             {one("commit_failures_total", "", "0 0 1"), 3},
		"SentinelsFail":           {one("sentinel_failures_total", "", "0 0 1"), 3},
		"PolicyRejected":          {one("policy_rejected", "", "1x10"), 6},
		"RecordsAreGivenUp":       {deadLetters("0+1x30"), 13},
		"TrialFailed":             {one("trial_failed", "", "1x10"), 6},
		"AssignorFails":           {one("assignor_failures_total", "", "1x10"), 1},
		"SignalFails":             {one("signal_failing", `signal="closed"`, "1x15"), 11},
		"AssignorReplaced":        {one("assignor_replaced", "", "1"), 1},
		"PluginFails":             {history{`assignkit_plugin_failures_total{plugin="p",cause="crash"}`: "0+1x5"}, 5},
		"PluginRefused":           {history{`assignkit_plugin_failures_total{plugin="p",cause="refused"}`: "0 1"}, 2},
		"PluginVersionsDiffer": {history{
			`assignkit_plugin_info{plugin="p",version="1"}`: "1x70",
			`assignkit_plugin_info{plugin="p",version="2"}`: "1x70",
		}, 61},
	}
	for _, r := range alertRules(t) {
		t.Run(r.Alert, func(t *testing.T) { expectAlerts(t, cases[r.Alert].history, cases[r.Alert].minute, r.Alert) })
	}
}

func TestKilledMemberAlertsAndStaysSo(t *testing.T) {
	h := history{}.member("a", 0, 20)
	evaluate(t, h, 24, `count(ALERTS{alertname="GroupDown"})`, map[string]float64{"{}": 1})
	evaluate(t, h, 300, `count(ALERTS{alertname="GroupDown"})`, map[string]float64{"{}": 1})
}

func TestRefusedReloadsRaiseOneAlert(t *testing.T) {
	h := history{`assignkit_plugin_failures_total{plugin="p",cause="refused"}`: "0+1x5"}
	expectAlerts(t, h, 5, "PluginRefused")
}

func TestFailingSignalAlertsAcrossLeaders(t *testing.T) {
	h := history{}.add("a", "signal_failing", `signal="closed"`, "1x5 stale")
	h.add("b", "signal_failing", `signal="closed"`, "_x7 1x5")
	expectAlerts(t, h, 11, "SignalFails")
}

func TestExpiringSessionsAlert(t *testing.T) {
	h := history{}.member("a", 0, 200)
	count := func(minute int) int { return max(minute-70, 0) / 2 }
	h.add("a", "rebalances_total", `reason="session_expired"`, during(0, 200, count))
	expectAlerts(t, h, 95, "GroupRebalancesTooOften")
}

func TestTwoDeploysUnderTheWrapperAreSilent(t *testing.T) {
	inTurn := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}

	expectAlerts(t, restartsUnderWrapper(10, slices.Repeat(inTurn, 2)), 160)
}

func TestCrashLoopUnderTheWrapperAlerts(t *testing.T) {
	h := restartsUnderWrapper(10, slices.Repeat([]int{0}, 24))

	expectAlerts(t, h, 100, "GroupRebalancesTooOften")
}

func TestHealthyGroupsAreSilent(t *testing.T) {
	deleted := history{}.member("a", 0, 200).add("a", "position", `topic="u",partition="0"`, "1x20 stale")
	for name, h := range map[string]history{
		"a deploy of 6":           deploy(6, 1, 10),
		"a deploy of 40":          deploy(40, 2, 10),
		"a restart of 2 minutes":  history{}.member("a", 0, 20).member("b", 22, 200),
		"allow_unread":            allowedUnread(),
		"a rare dead letter":      deadLetters("0x20 1x20 2x160"),
		"a signal's short outage": history{}.add("a", "signal_failing", `signal="lag"`, "1x5 stale"),
		"a deleted topic":         deleted,
		"a reader that has ended": history{}.add("a", "position", inPartition, "1+1x20 stale"),
	} {
		t.Run(name, func(t *testing.T) { expectAlerts(t, h, 160) })
	}
}

// A partition gets 20 records a second. It moves away at minute 10, and is back at
// minute 12. Both members report it at each move.
func TestDashboardCountsAMovedPartitionOnce(t *testing.T) {
	h := history{}
	for metric, value := range map[string]func(int) int{
		"position":            func(minute int) int { return minute * 60 * 20 },
		"lag_records":         func(int) int { return 20 },
		"uncommitted_records": func(int) int { return 20 },
	} {
		back := strings.TrimPrefix(during(12, 20, value), strings.Repeat("_ ", 12))
		h.add("a", metric, inPartition, during(0, 11, value)+" "+back)
		h.add("b", metric, inPartition, during(10, 13, value))
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	err := json.Unmarshal([]byte(readFile(t, "../dashboard/assignkit.json")), &dashboard)
	if err != nil {
		t.Fatalf("parsing the dashboard: %v, want no error", err)
	}
	variables := strings.NewReplacer("$group", ".*", "$client", ".*", "$topic", ".*", "$__rate_interval", "8m")
	left := map[string]bool{"Processed": true, "Lag of topics": true, "Processed and not committed": true}
	for _, p := range dashboard.Panels {
		if left[p.Title] {
			delete(left, p.Title)
			query := "round(" + variables.Replace(p.Targets[0].Expr) + ", 2)"
			evaluate(t, h, 12, query, map[string]float64{`{group="g",topic="t"}`: 20})
		}
	}
	if len(left) > 0 {
		t.Errorf("the panels %v are missing, want them tested", slices.Sorted(maps.Keys(left)))
	}
}
