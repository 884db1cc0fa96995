//go:build linux

package main

import "strings"

// The policies with which the rows try the interfaces other than assign.
var (
	builtIn = policy{name: "sticky?cooperative"}
	oneRule = rulesPolicy("gold", "name: gold\n"+
		`eligible: partition.topic != "payments" || member.labels.tier == "gold"`)
	function = policy{name: "recipe:scaffold", pairwise: true}
	goPlugin = policy{name: "plugin:go-scaffold", pairwise: true}
)

// allRows returns every row. See [row] for the syntax of commands.
func allRows(root string) ([]row, error) {
	policies, err := allPolicies(root)
	if err != nil {
		return nil, err
	}

	var rows []row
	add := func(list []row, policies []policy, shapes ...shape) {
		for _, r := range list {
			for _, r.policy = range policies {
				for _, r.shape = range shapes {
					named := r
					named.name = strings.Join([]string{r.name, r.policy.name, r.shape.name}, "/")
					rows = append(rows, named)
				}
			}
		}
	}
	add([]row{assign}, policies, shapes...)
	add(hosts, []policy{builtIn, oneRule, goPlugin}, join, unequal)
	add(previews, []policy{builtIn, oneRule, function}, join, unequal)
	add(tools, []policy{builtIn}, join)
	add(comparisons, []policy{builtIn, oneRule}, join)
	add([]row{lagAssertion}, []policy{{name: "sticky", pairwise: true}}, join)
	for _, r := range append(others, refusals...) {
		r.shape = join
		rows = append(rows, r)
	}
	return rows, nil
}

var assign = row{name: "assign", command: "assign -s $spec group.json", want: `^{"assignment"`}

const jar = "java -XX:+UseSerialGC -cp $classpath Rebalance "

var hosts = []row{
	{name: "serve-leader", command: "serve -s $spec <leader.bin", served: true},
	{name: "serve-broker", command: "serve -s $spec --brokers $broker --member-table members.yaml <broker.bin",
		served: true},
	{name: "jar-leader", command: jar + "leader group.tsv $assignctl $spec", want: "assigned"},
	{name: "jar-broker", command: jar + "broker group.tsv $assignctl $spec $broker members.yaml", want: "assigned"},
}

const (
	simulate = "simulate group.json -s $spec "
	deploy   = simulate + "--deploy * "
)

var previews = []row{
	{name: "simulate", command: simulate},
	{name: "explain", command: "explain group.json -s $spec --topic payments:0", want: "decided by"},
	{name: "deploy", job: series, command: deploy},
	{name: "replay", job: series, command: "replay trace.jsonl -s $spec", want: "recorded"},
}

var tools = []row{
	{name: "assign-table", command: "assign -s $spec group.json -o wide"},
	{name: "assign-yaml", command: "assign -s $spec group.json -o yaml"},
	{name: "simulate-wide", command: simulate + "-o wide --full"},
	{name: "simulate-json", command: simulate + "-o json"},
	{name: "simulate-yaml", command: simulate + "-o yaml"},
	{name: "simulate-html", command: simulate + "--html out.html"},
	{name: "simulate-import", command: "simulate --import describe.txt -s $spec --join 1"},
	{name: "what-if", job: series, command: simulate + "--what-if members=$sizes"},
	{name: "deploy-wide", job: series, command: deploy + "-o wide"},
	{name: "deploy-json", job: series, command: deploy + "-o json"},
	{name: "deploy-yaml", job: series, command: deploy + "-o yaml"},
	{name: "deploy-html", job: series, command: deploy + "--html out.html"},
	{name: "deploy-assert", job: series, command: deploy + "--assert skew<=1 --junit out.xml"},
	{name: "deploy-surge", job: series, command: simulate + "--deploy *,surge=5"},
	{name: "deploy-member-table", job: series,
		command: "simulate static.json -s $spec --deploy * --member-table members.yaml"},
	{name: "protocol-zookeeper", job: series, command: simulate + "--join 1 --protocol zookeeper"},
	{name: "protocol-eager", job: series, command: simulate + "--join 1 --protocol eager"},
	{name: "protocol-cooperative", job: series, command: simulate + "--join 1 --protocol cooperative"},
	{name: "protocol-handover", job: series, command: simulate + "--join 1 --protocol handover"},
	{name: "protocol-consumer", job: series, command: simulate + "--join 1 --protocol consumer"},
	{name: "protocol-failover", job: series, command: simulate + "--join 1 --failover"},
	{name: "replay-json", job: series, command: "replay trace.jsonl -s $spec -o json"},
	{name: "replay-html", job: series, command: "replay trace.jsonl -s $spec --html out.html"},
	{name: "replay-anonymise", job: series, command: "replay trace.jsonl -s $spec --anonymise --save out.jsonl"},
}

const bench = "bench --members $members --topics $topics --label tier=gold,silver -s $spec "

var comparisons = []row{
	{name: "bench", job: series, command: bench},
	{name: "bench-html", job: series, command: bench + "--html out.html"},
	{name: "bench-assert", job: series, command: bench + "--assert unassigned>=0"},
}

// lagAssertion is the manual's, with a limit that every member meets.
var lagAssertion = row{name: "assert-lag", command: simulate +
	"--assert 'all(members, let m = .id; sum(partitions, .owner == m ? (.lag ?? 0) : 0) <= 1e9)'"}

const history = "history " + groupName + " "

var others = []row{
	{name: "run", command: "run -- $self " + asMember + " $broker $topics", exit: crashed, want: "was removed"},
	{name: "migrate", job: series,
		command: "migrate --members $members --from range-even --to cooperative-sticky,range-even"},
	{name: "history-log", job: series, command: history + "--broker-log server.log"},
	{name: "history-log-json", job: series, command: history + "--broker-log server.log -o json"},
	{name: "history-trace", job: series, command: history + "--trace trace.jsonl"},
	{name: "history-records", job: series, command: history + "--brokers $history"},
	{name: "history-records-json", job: series, command: history + "--brokers $history -o json"},
	{name: "history-records-yaml", job: series, command: history + "--brokers $history -o yaml"},
	{name: "history-records-html", job: series, command: history + "--brokers $history --html out.html"},
	{name: "history-records-save", job: series, command: history + "--brokers $history --save out.jsonl --anonymise"},
}

var refusals = []row{
	{name: "refuse-trace-line", job: refusal, command: "replay long-line.jsonl", want: "64 MiB"},
	{name: "refuse-history-line", job: refusal, command: history + "--trace long-line.jsonl", want: "64 MiB"},
	{name: "refuse-history-log", job: refusal, command: history + "--broker-log long.txt", want: "16 MiB"},
	{name: "refuse-import", job: refusal, command: "simulate --import long.txt", want: "MiB"},
	{name: "refuse-scenario", job: refusal, command: "simulate long.yaml", want: "MiB"},
	{name: "refuse-endless-assign", job: refusal, command: "assign -s sticky <endless", want: "MiB"},
	{name: "refuse-endless-simulate", job: refusal, command: "simulate - <endless", want: "MiB"},
	{name: "refuse-endless-replay", job: refusal, command: "replay - <endless", want: "MiB"},
	{name: "refuse-endless-serve", job: refusal, command: "serve -s sticky <endless", want: "MiB"},
	{name: "refuse-rule-steps", job: refusal, command: "assign -s $spec group.json", want: "steps",
		policy: rulesPolicy("costly", "name: costly\n"+
			"eligible: count(group.hosts, hash(# + member.id + partition.topic) > partition.number) >= 0")},
	{name: "refuse-timing", job: refusal, want: "--timing",
		command: "simulate --topics $topics --members $members --join 1 --protocol eager " +
			"--timing revoke=10s,rebalance=1s"},
}
