package source

import (
	"bufio"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/strategy"
)

// signalExample shows the format of the file that --signal names.
const signalExample = `{"orders": [9, 1, 1, 1]}`

// addSignal notes a value of --signal.
func (o *Options) addSignal(text string) error {
	name, file, _ := strings.Cut(text, "=")
	if _, repeated := o.Signals[name]; repeated {
		return fmt.Errorf("the signal %q is given twice", name)
	}
	o.Signals[name] = file
	return nil
}

// applySignal gives the values of one --signal to the initial topics of the
// cases. Like a live leader, it ignores the file's other topics, and accepts
// that the file leaves out some of the group's. The simulation checks that the
// numbers are within a leader's limits, which allow negative ones.
func (o *Options) applySignal(name string, cases []Case) ([]Case, error) {
	switch {
	case name == "" || o.Signals[name] == "":
		return nil, cmdutil.Usage("--signal needs NAME=FILE, as in size=sizes.json")
	case name == strategy.SignalUptime:
		return nil, cmdutil.Usage("--signal cannot give uptimes, which members report; use --members a,uptime=10m")
	}

	return o.read(o.Signals[name], maxInput, func(file string, in *bufio.Reader) ([]Case, error) {
		var values map[string][]float64
		if err := json.UnmarshalRead(in, &values); err != nil {
			return nil, fmt.Errorf("%s is not JSON with numbers, such as %s: %w",
				file, signalExample, jsonread.Unquoted(err))
		}

		for _, c := range cases {
			isListed := func(topic strategy.Topic) bool { return values[topic.Name] != nil }
			listsAny := slices.ContainsFunc(c.Scenario.Group.Topics, isListed)
			for i, topic := range c.Scenario.Group.Topics {
				if listsAny && !isListed(topic) {
					continue
				}
				if n := len(values[topic.Name]); n != int(topic.Partitions) {
					return nil, fmt.Errorf("%s: %d numbers for the %d partitions of topic %q; the file's topics are %q",
						file, n, topic.Partitions, topic.Name, slices.Sorted(maps.Keys(values))[:min(len(values), 5)])
				}

				signals := maps.Collect(maps.All(topic.Signals)) // other topics may share the old map
				signals[name] = values[topic.Name]
				c.Scenario.Group.Topics[i].Signals = signals
			}
		}
		return cases, nil
	})
}

// SignalAdvice returns a sentence on how to give a preview the first signal
// among the missing inputs, or "" if there is none.
func SignalAdvice(missing []string) string {
	for _, input := range missing {
		switch name, isSignal := strings.CutPrefix(input, "signal "); {
		case name == strategy.SignalUptime:
			return ". Give members an uptime, as in --members a,uptime=10m or simulate --set a:uptime=10m"
		case name == strategy.SignalActive || name == strategy.SignalLag || name == strategy.SignalRate:
			return ". Give each partition's value with --signal " + name + "=FILE, as in " + signalExample
		case isSignal && !strings.Contains(name, " of topic "): // assignors do not say who has a signal
			return ". Give it to partitions with --signal " + name + "=FILE, or to a member with signal." + name + "=N"
		}
	}
	return ""
}
