package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A benchmark is a set of scenarios that share a cluster and their tables.
type benchmark struct {
	scenarios []string
	brokers   int  // 0 leaves the number to -brokers
	sasl      bool // the brokers accept connections from a [link]
	measure   func(r *runner, ctx context.Context, cluster *kafkatest.Cluster) ([]table, error)
}

var benchmarks = []benchmark{
	{scenarios: stringsOf(pauseScenarios), measure: (*runner).measurePauses},
	{scenarios: []string{protocolName}, brokers: 1, measure: (*runner).measureProtocol},
	{scenarios: stringsOf(applicationScenarios), brokers: 1, measure: (*runner).measureApplications},
	{scenarios: []string{networkName}, brokers: 3, sasl: true, measure: (*runner).measureNetwork},
	readingBenchmark(throughputShapes, 1, throughputTables),
	readingBenchmark(deliveriesShapes, 1, deliveriesTables),
	readingBenchmark(dropInShapes, 1, dropInTables),
	readingBenchmark(logEndShapes, 1, logEndTables),
	readingBenchmark(memoryShapes, 3, memoryTables),
}

func scenarioNames() (names []string) {
	for _, b := range benchmarks {
		names = append(names, b.scenarios...)
	}
	return names
}

func stringsOf[T fmt.Stringer](list []T) (texts []string) {
	for _, item := range list {
		texts = append(texts, item.String())
	}
	return texts
}

// A runner holds the state of one invocation.
type runner struct {
	*options
	progress  *log.Logger
	classPath string // of the compiled driver/Member.java
}

// measure runs the selected benchmarks, each on a new cluster, and prints their
// tables. It stops at the first failure, so that no table silently lacks a
// client.
func (r *runner) measure(ctx context.Context, out io.Writer) error {
	classes, classPath, err := kafkatest.Compile(ctx, "Member.java", memberSource)
	defer func() { _ = os.RemoveAll(classes) }()
	if err != nil {
		return err
	}
	r.classPath = classPath

	var texts []string
	for _, b := range benchmarks {
		if !slices.ContainsFunc(b.scenarios, r.scenario.MatchString) {
			continue
		}
		err := kafkatest.Run(ctx, r.clusterConfig(b), func(cluster *kafkatest.Cluster) error {
			tables, err := b.measure(r, ctx, cluster)
			texts = append(texts, stringsOf(tables)...)
			return err
		})
		if err != nil {
			return err
		}
	}
	_, err = io.WriteString(out, strings.Join(texts, "\n"))
	return err
}

func (r *runner) clusterConfig(b benchmark) kafkatest.Config {
	config := kafkatest.Config{Brokers: cmp.Or(b.brokers, r.brokers), Properties: map[string]string{
		"auto.leader.rebalance.enable": "false", // keeps coordinators from moving during a run
	}}
	if b.sasl {
		config.Users = map[string]string{linkUser: linkPassword}
		// The proxy ends TLS, so the secure listener has only SASL.
		const protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT,MUTUAL:SSL"
		config.Properties["listener.security.protocol.map"] = protocols
	}
	return config
}

// A table holds rows of cells. The first row is the head.
type table [][]string

// none fills a cell whose figure was not measured.
const none = "–"

// String formats the table as Markdown.
func (t table) String() string {
	var b strings.Builder
	for i, cells := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(cells)))
		}
	}
	return b.String()
}

// median returns the median of one figure of each item.
func median[T any](list []T, figure func(T) float64) float64 {
	var figures []float64
	for _, item := range list {
		figures = append(figures, figure(item))
	}
	return stats.Median(figures)
}
