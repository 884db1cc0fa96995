//go:build linux

package main

import (
	"path"
	"slices"
)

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
					named.name = path.Join(r.name, r.policy.name, r.shape.name)
					rows = append(rows, named)
				}
			}
		}
	}
	add([]row{assign}, policies, shapes...)
	add(hosts, []policy{builtIn, oneRule, goPlugin}, join, unequal)
	add(previews, []policy{builtIn, oneRule, function}, join, unequal)
	add(tools, []policy{builtIn}, join)
	add([]row{{name: "bench", job: series, command: bench}}, []policy{oneRule}, join)
	add(pairwise, []policy{{name: "sticky", pairwise: true}}, join)
	add(subscribed, []policy{{}}, join, unequal)
	add(slices.Concat(deploys, others, histories), []policy{{}}, join)
	for _, r := range refusals {
		add([]row{r}, []policy{r.policy}, join)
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

	// plain is a group without labels and signals, which slow every step.
	plain  = "simulate --topics $topics --members $members -s sticky "
	deploy = plain + "--deploy * "
)

var previews = []row{
	{name: "simulate", command: simulate},
	{name: "explain", command: "explain group.json -s $spec --topic payments:0", want: "decided by"},
	{name: "deploy", job: series, command: simulate + "--deploy *"},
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

var deploys = []row{
	{name: "deploy-table", job: series, command: deploy},
	{name: "deploy-wide", job: series, command: deploy + "-o wide"},
	{name: "deploy-json", job: series, command: deploy + "-o json"},
	{name: "deploy-yaml", job: series, command: deploy + "-o yaml"},
	{name: "deploy-html", job: series, command: deploy + "--html out.html"},
	{name: "deploy-assert", job: series, command: deploy + "--assert skew<=1 --junit out.xml"},
	{name: "deploy-surge", job: series, command: plain + "--deploy *,surge=5"},
	{name: "deploy-member-table", job: series,
		command: "simulate static.json -s sticky --deploy * --member-table members.yaml"},
}

const bench = "bench --members $members --topics $topics --label tier=gold,silver -s $spec "

// pairwise has the tools whose work goes by members times partitions.
var pairwise = []row{
	{name: "bench", job: series, command: bench},
	{name: "bench-html", job: series, command: bench + "--seeds 1 --html out.html"},
	{name: "bench-assert", job: series, command: bench + "--seeds 1 --assert unassigned>=0"},
	// This is the manual's assertion, with a limit that every member meets.
	{name: "assert-lag", command: simulate +
		"--assert 'all(members, let m = .id; sum(partitions, .owner == m ? (.lag ?? 0) : 0) <= 1e9)'"},
}

const (
	history = "history " + groupName + " "
	classic = "history classic --brokers $classic "
)

var others = []row{
	{name: "run", command: "run -- $self " + asMember + " $broker $topics", exit: crashed, want: "was removed"},
}

var histories = []row{
	{name: "history-log", job: series, command: history + "--broker-log server.log"},
	{name: "history-log-json", job: series, command: history + "--broker-log server.log -o json"},
	{name: "history-classic", job: series, command: classic},
	{name: "history-classic-json", job: series, command: classic + "-o json"},
	{name: "history-classic-yaml", job: series, command: classic + "-o yaml"},
	{name: "history-classic-html", job: series, command: classic + "--html out.html"},
	{name: "history-classic-save", job: series, command: classic + "--save out.jsonl --anonymise"},
	{name: "history-pattern", job: series, command: "history pattern --brokers $pattern"},
}

// subscribed has the histories whose members name their topics.
var subscribed = []row{
	{name: "history-trace", job: series, command: history + "--trace trace.jsonl"},
	{name: "history-kip-848", job: series, command: "history names --brokers $names"},
}

var refusals = []row{
	{name: "refuse-trace-line", job: refusal, command: "replay long-line.jsonl", want: "longer than"},
	{name: "refuse-history-line", job: refusal, command: history + "--trace long-line.jsonl", want: "longer than"},
	{name: "refuse-history-log", job: refusal, command: history + "--broker-log long.txt", want: "16 MiB"},
	{name: "refuse-import", job: refusal, command: "simulate --import long.txt", want: "MiB"},
	{name: "refuse-scenario", job: refusal, command: "simulate long.yaml", want: "MiB"},
	{name: "refuse-endless-assign", job: refusal, command: "assign -s sticky <endless", want: "longer than|MiB"},
	{name: "refuse-endless-simulate", job: refusal, command: "simulate - <endless", want: "longer than|MiB"},
	{name: "refuse-endless-replay", job: refusal, command: "replay - <endless", want: "longer than|MiB"},
	{name: "refuse-endless-serve", job: refusal, command: "serve -s sticky <endless", want: "longer than|MiB"},
	{name: "refuse-timing", job: refusal, want: "timings conflict",
		command: "simulate --topics $topics --members $members --join 1 --protocol eager " +
			"--timing revoke=10s,rebalance=1s"},
}
