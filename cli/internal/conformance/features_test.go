//go:build e2e

package conformance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A feature is a row of the table in docs/assign/use-in-other-clients.md. Its
// name lists, in backquotes, the variables, parameters or interfaces that it
// tests.
type feature struct {
	name string
	test func(*cell) string
	// except maps a host's name to "-" if the feature does not apply there.
	except map[string]string
	// external lists, by host, the tests that run elsewhere because they need
	// the Java assignor or a real broker.
	external map[string]externalTest
	serial   bool
}

// An externalTest names a test in another suite, and the outcome that the test
// verifies.
type externalTest struct{ outcome, file, function string }

const javaTests, fleetTests = "java/src/test/java/io/github/assignkit/", "internal/e2e/fleet/"

// rules returns a policy that assigns three partitions if the condition holds.
func (c *cell) rules(condition string) string {
	return "rules:" + c.write("policy.yaml", "name: p\neligible: 'partition.number < 3 && "+condition+"'")
}

func variable(name, condition, warning string) feature {
	return feature{name: "`" + name + "`", test: func(c *cell) string {
		c.start(c.rules(name + condition))
		return c.outcome(warning, c.owns(byPolicy))
	}}
}

// options checks that a client or broker accepts a strategy's options and
// supplies the data that they need. It does not check the options' effect,
// which depends only on the strategy.
func options(name, spec string) feature {
	return feature{name: name, test: func(c *cell) string {
		c.start(spec)
		return c.outcome("missing here", c.owns(partitions))
	}}
}

var (
	classicOnly = map[string]string{"Broker": "-", "simulate": "-"}
	liveOnly    = map[string]string{"simulate": "-"}
	// The wrapper has no option Conversion.
	withConversion = map[string]string{wrapper: "no", "Sarama": "no", "Broker": "-", "simulate": "-"}
)

// delayed is in the warning of a host that cannot start a rebalance.
const delayed = "the next rebalance"

var features = []feature{
	variable("member.id", ` != ""`, ""),
	variable("member.instance", ` == "i"`, "member.instance"),
	variable("member.host", ` == "h"`, "member.labels"),
	variable("member.rack", ` == "krack"`, "member.rack"),
	variable("member.labels", `.tier == "gold"`, "member.labels"),
	variable("member.capacity", ` == 2`, ""),
	variable("member.topics", `[0] == "t"`, ""),
	variable("partition.topic", ` == "t"`, ""),
	variable("partition.number", ` >= 0`, ""),
	variable("partition.count", ` == 4`, ""),
	variable("partition.racks", `[0] == "krack"`, "partition.racks"),
	variable("partition.leader_rack", ` == "krack"`, "partition.leader_rack"),
	variable("group.members", ` == 1`, ""),
	variable("group.partitions", ` == 4`, ""),
	variable("group.members_with", `["tier=gold"][0] == member.id`, "member.labels"),
	variable("group.racks", `[0] == "krack"`, "member.rack"),
	variable("group.hosts", `[0] == "h"`, "member.labels"),
	variable("group.name", ` == "g"`, "group.name"),
	variable("group.draining", ` == 0`, "group.draining"),
	variable("partition.weight", ` == 5`, "partition.weight"),
	variable("partition.lag", ` != nil && partition.lag < 2`, "signal lag"),
	variable("partition.rate", ` != nil`, "signal rate"),
	variable("partition.active", ` == false`, "signal active"),
	variable("partition.signals", `.heat != nil`, "signal heat"),
	variable("member.signals", `.cpu == 7`, "signal cpu"),
	variable("member.uptime", ` > 0`, "signal uptime"),
	variable("group.uptime", ` > 0`, "signal uptime"),
	{name: "`SignalUser`", test: variable("partition.signals", `.lag != nil`, "signal lag").test},

	options("`tolerance`, `budget`, `host`", "sticky?cooperative&tolerance=1&budget=99999&host=host"),
	options("`per_topic`", "sticky?cooperative&per_topic"),
	{name: "`spread`", test: func(c *cell) string {
		const text = "name: p\neligible: partition.number < 3\nspread: partition.number < 2"
		c.start("rules:" + c.write("policy.yaml", text))
		return c.outcome("missing here", c.owns(byPolicy))
	}},
	options("`locality`, `locality_moves`, `racks`, `InputUser`",
		"sticky?cooperative&locality&locality_moves=2&racks=leader"),
	{name: "`lock`, `folder`, `timeout`, `fallback`", test: func(c *cell) string {
		c.topic = "hang"
		c.start(fmt.Sprintf("plugin:dealer?lock=%[1]s/assignors.lock&folder=%[1]s&timeout=50&cooperative&fallback=%s",
			plugins, c.rules("true")))
		return c.outcome("", c.owns(byPolicy))
	}},
	{
		name: "`wire`", except: liveOnly, test: offers("range?wire=ab", "ab"),
		external: map[string]externalTest{
			"Broker": {"warns", javaTests + "StaticConfigTest.java", "warnsOfOptionsThatBrokerPropertiesOverride"},
		},
	},
	{name: "`UserDataProvider`", test: func(c *cell) string {
		c.start(c.probe())
		return c.outcome("UserData", c.saw("joined with [t]"))
	}},
	{name: "`Notifier`", test: func(c *cell) string {
		c.start(c.probe())
		return c.outcome("OnAssignment", c.saw("received 3 with hello"))
	}},
	{name: "`UnitProvider`", except: map[string]string{"Broker": "-"}, test: func(c *cell) string {
		c.start(c.probe() + "?cooperative")
		c.grow()
		return c.outcome("", c.saw("asked for a unit"))
	}},
	{
		name:   "`Explainer`",
		except: map[string]string{"franz-go": "-", wrapper: "-", "Sarama": "-", "Java": "-", "Broker": "-"},
		test: func(c *cell) string {
			c.start(c.probe())
			c.explain()
			return c.outcome("", c.saw("noted by the probe"))
		},
	},
	{
		name: "`cooperative`, `Protocoler`", test: offers("range?cooperative", "cooperative-range"),
		except: classicOnly,
	},
	{name: "staying sticky beside an eager assignor", except: classicOnly, test: func(c *cell) string {
		c.besideEager = true
		c.start(c.probe() + "?cooperative")
		c.rebalance()
		return c.outcome("", c.saw("owned 3"))
	}},
	{name: "allowing conversion", except: withConversion, test: func(c *cell) string {
		c.conversion = "allow"
		c.start(c.rules("true"))
		return c.outcome("", func() bool { return len(c.last().UserData) == 0 })
	}},
	{name: "refusing it", except: withConversion, test: func(c *cell) string {
		c.conversion = "refuse"
		c.start(c.rules("true"))
		u, _, _ := protocol.DecodeUserData(c.last().UserData)
		return c.outcome("", func() bool { return u.Conversion == protocol.ConversionRefused })
	}},
	{name: "A static member restarts with other labels", except: classicOnly, test: func(c *cell) string {
		c.start(c.rules(`(member.labels.tier == "gold" || partition.number == 0)`))
		c.stop()
		if c.last().generation != 1 || c.logged(delayed) {
			c.Error("a first start counted as a change")
		}
		c.tier = "silver"
		c.start(c.policy)
		return c.outcome(delayed, c.owns(1))
	}},
	{name: "Reloading rules", except: liveOnly, test: func(c *cell) string {
		c.start(c.rules("true"))
		c.write("policy.yaml", "name: p\neligible: partition.number == 0\nallow_unread: true")
		c.rebalance()
		return c.outcome("", c.owns(1))
	}},
	// This test cannot run in parallel, because every running serve command
	// reloads all plugins in the process.
	{name: "Reloading plugins", except: liveOnly, serial: true, test: reloadPlugin},
	{
		name: "A rebalance when the policy changes (`Versioned`)",
		except: map[string]string{
			"Broker": "[manual](#making-the-broker-assign-again)", "simulate": "-",
		},
		external: map[string]externalTest{"Java": {"yes", fleetTests + "java_test.go", "testEdit"}},
		test: func(c *cell) string {
			// Partitions that are unread by accident would get a rebalance anyway.
			const intended = "'\nallow_unread: 'true"
			c.start(c.rules("partition.number == 0" + intended))
			c.rules("true" + intended)
			return c.outcome(delayed, c.owns(byPolicy))
		},
	},
	{name: "`Constrainer`: a fallback keeps the constraints", test: func(c *cell) string {
		c.start(c.probe() + "?broken&constrained")
		return c.outcome("", c.owns(byPolicy))
	}},
	{
		name: "`Balancer`",
		except: map[string]string{
			"Consumer": "-", "franz-go": "-", wrapper: "-", "Sarama": "-", "Java": "-", "Broker": "-",
		},
		test: func(c *cell) string {
			c.start(c.probe())
			return c.outcome("", c.saw("asked for its balance"))
		},
	},
	{name: "The strategy fails", test: func(c *cell) string {
		c.start(c.probe() + "?broken")
		return c.outcome("out of order", func() bool { return false })
	}},
	{
		name: "A rebalance when it works again", except: liveOnly,
		external: map[string]externalTest{
			"Java":   {"yes", fleetTests + "java_test.go", "testPlugin"},
			"Broker": {"[manual](#making-the-broker-assign-again)", fleetTests + "recovery_test.go", "testBadRules"},
		},
		test: func(c *cell) string {
			c.start(c.probe() + "?broken")
			c.await(c.owns(partitions))
			fmt.Fprintln(c, "mended")
			return c.outcome(delayed, c.owns(byPolicy))
		},
	},
}

// reloadPlugin checks that a running member picks up a new plugin version. The
// two versions print different TENANT values in their errors.
func reloadPlugin(c *cell) string {
	install := func(tenant string) {
		path := c.write("assignor-p", fmt.Sprintf("#!/bin/sh\nTENANT=%s exec %q/assignor-dealer\n", tenant, plugins))
		c.must(os.Chmod(path, 0o700))
		lockPlugin(c.T, path)
	}
	c.topic = "refused"
	install("old")
	c.start("plugin:p?timeout=30000&lock=" + c.dir + "/assignors.lock")
	c.await(c.saw("is not for old"))
	install("new")
	outcome := "yes"
	if c.host.name != "Java" && c.host.name != "Broker" {
		outcome = "[on request](../operate/change-a-policy.md#upgrade-a-plugin)"
		c.must(plugin.ReloadAll(c.Context()))
	}
	c.await(func() bool {
		c.rebalance()
		return c.logged("is not for new")
	})
	return outcome
}

func offers(spec, name string) func(*cell) string {
	return func(c *cell) string {
		c.start(spec)
		return c.outcome("", func() (ok bool) {
			c.update(func() { ok = strings.Contains(c.offered, name) })
			return ok
		})
	}
}

// A probe is an assignor that logs each call that it receives.
type probe struct {
	strategy.Assignor
	cell   *cell
	broken bool // Assign fails until the test writes "mended" to the log
}

// A constrainedProbe has the constraints of its rules.
type constrainedProbe struct{ probe }

func (p constrainedProbe) Unwrap() strategy.Assignor { return p.Assignor }

var probes sync.Map // maps each cell's directory to the cell

func init() {
	strategy.Register("probe", strategy.Definition{
		Argument: "KEY", Parameters: []strategy.Parameter{
			{Name: "broken", Kind: strategy.KindBool}, {Name: "constrained", Kind: strategy.KindBool},
		},
		New: func(s strategy.Spec) (strategy.Assignor, error) {
			c, _ := probes.Load(s.Argument)
			a, err := strategy.Parse(c.(*cell).rules("true"))
			p := probe{a, c.(*cell), s.Bool("broken")}
			if s.Bool("constrained") {
				return strategy.Fallback(constrainedProbe{p}, sticky.Assignor{}), err
			}
			return p, err
		},
	})
}

func (c *cell) probe() string {
	probes.Store(c.dir, c)
	return "probe:" + c.dir
}

func (c *cell) saw(text string) func() bool { return func() bool { return c.logged(text) } }

func (p probe) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if p.broken && !p.cell.logged("mended") {
		return strategy.Assignment{}, errors.New("out of order")
	}
	m := g.Members[0]
	fmt.Fprintf(p.cell, "joined with %s, owned %d\n", m.UserData, strategy.Count(m.Owned))
	a, err := p.Assignor.Assign(ctx, g)
	a.UserData = map[string][]byte{m.ID: []byte("hello")}
	return a, err
}

func (p probe) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	fmt.Fprintln(p.cell, "asked for its balance")
	return strategy.Balance{Assignor: p.Name()}, nil
}

func (p probe) Unit(*strategy.Group, *strategy.Topic, int32) string {
	fmt.Fprintln(p.cell, "asked for a unit")
	return ""
}

func (p probe) Explain(
	ctx context.Context, g *strategy.Group, a *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	e, err := strategy.Explain(ctx, p.Assignor, g, a, of)
	e.Notes = append(e.Notes, "noted by the probe")
	return e, err
}

func (probe) UserData(topics []string) ([]byte, error) { return fmt.Append(nil, topics), nil }

func (p probe) OnAssignment(r strategy.Received) {
	fmt.Fprintf(p.cell, "received %d with %s\n", strategy.Count(r.Partitions), r.UserData)
}
