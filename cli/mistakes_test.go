package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

// mistakenFiles are the inputs of [firstMistakes].
var mistakenFiles = map[string]string{
	"topics.yaml": "topics: [orders]\nmembers: 3\n",
	"events.yaml": "topics: {orders: 12}\nmembers: 3\nevents:\n  join: 1\n",
	"equals.yaml": "name: mine\neligible: member.rack = \"a\"\n",
	"lag.yaml":    "name: mine\nweight: lag\n",
}

const (
	smallGroup   = "--topics orders=12 --members 3 "
	withStrategy = "simulate " + smallGroup + "--strategy "
)

// firstMistakes are a newcomer's command lines, with the exit code and the part
// of the error that says what to do.
var firstMistakes = []struct {
	line string
	code int
	want string
}{
	{"simulate --topics orders=12", 2, "--members is missing; give a count or names, such as --members 3"},
	{"simulate --members 3", 2, "--topics is missing; give each topic's partition count, such as --topics orders=12"},
	{"simulate --topics orders=12 --consumers 3", 2, "did you mean --members?"},
	{"simulate --partitions 12 --members 3", 2, "did you mean --topics TOPIC=PARTITIONS?"},
	{"simulate " + smallGroup + "--assignor sticky", 2, "did you mean --strategy?"},
	{"simulate " + smallGroup + "--json", 2, "did you mean --output json?"},
	{"simulate " + smallGroup + "-o html", 2, "for an HTML report, use --html FILE"},
	{"simulate -f events.yaml", 2, "give the file as an argument, without a flag"},
	{"simulate --file events.yaml", 2, "give the file as an argument, without a flag"},
	{"simulate " + smallGroup + "--what-if 3-6", 2, "such as members=3..6"},
	{"simulate " + smallGroup + "--leave 5", 1, `no member "5"; the group has member-1, member-2, member-3`},
	{"simulate " + smallGroup + "--leave member-7", 1, "The group has member-1, member-2, member-3"},
	{"simulate --topics t=1 --members 9 --leave x", 1, "member-4, member-5 and 4 more"},
	{"simulate " + smallGroup + "--grow payments=4", 1, `no topic "payments"; the group has orders`},
	{"simulate topics.yaml", 1, "such as {orders: 12}, not a list"},
	{"simulate events.yaml", 1, "events must be a list, such as [join: 1], not a mapping"},
	{"simulate lag.yaml", 1, "if this is a rules file, give it as the strategy rules:lag.yaml"},

	{withStrategy + "range sticky", 2, `unexpected argument "sticky"; separate the items of a list with commas`},
	{withStrategy + "plugin:mine?timeout=40s", 2, "must be a number of milliseconds; write timeout=40000"},
	{withStrategy + "plugin:mine?timeout=soon", 2, "(time limit for a call, in milliseconds)"},
	{withStrategy + "sticky:tolerance=2", 2, `parameters follow a question mark: "sticky?tolerance=2"`},
	{withStrategy + "sticky&cooperative", 2, `did you mean "sticky?cooperative"?`},
	{withStrategy + "sticky?tolerance=2?locality", 2, `separate parameters with "&": tolerance=2&locality`},
	{withStrategy + "sticky?tolerance=2,locality", 2, `it is a parameter, as in "sticky?locality"`},
	{withStrategy + "sticky?tolerance", 2, "parameter tolerance has no value; write tolerance=NUMBER"},
	{withStrategy + "sticky?tolerance=10%", 2, "tolerance=10%: must be an integer"},
	{withStrategy + "lag.yaml", 2, `did you mean "rules:lag.yaml"?`},
	{withStrategy + "rules:equals.yaml", 1, "use == to compare"},
	{withStrategy + "rules:lag.yaml", 1, `did you mean "partition.lag"?`},

	{"bench rolling", 2, `unexpected argument "rolling"; select workloads with --workload`},
	{"explain " + smallGroup + "orders:3", 2, "such as --topic orders --partition 3"},
	{"explain " + smallGroup + "--topic orders:3 -s range,sticky", 2, "give one strategy, not a list"},
}

func TestFirstMistakesNameTheRemedy(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("ASSIGNKIT_BROKERS", "")
	t.Setenv("ASSIGNKIT_PROFILE", "")
	for name, text := range mistakenFiles {
		err := os.WriteFile(name, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range firstMistakes {
		var out, stderr bytes.Buffer
		code := Main(t.Context(), strings.Fields(m.line), Streams{In: strings.NewReader(""), Out: &out, Err: &stderr})
		if code != m.code {
			t.Errorf("%s: exit code = %d, want %d", m.line, code, m.code)
		}
		if !strings.Contains(stderr.String(), m.want) {
			t.Errorf("%s: error = %q, want %q in it", m.line, stderr.String(), m.want)
		}
	}
}
