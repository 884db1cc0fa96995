package main

import (
	"bytes"
	"io"
	"log"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/strategy"
)

// TestShow checks that the next owner reads the existing changelog in
// OnPrepare, and only newer changes in OnAssign. Each of the 309 orders must be
// counted once.
func TestShow(t *testing.T) {
	var out strings.Builder
	if err := show(t.Context(), &out); err != nil {
		t.Fatal(err)
	}
	want := `a: OnAssign of orders-0 read 0 changes
b: OnPrepare of orders-0 read 300 changes
b: OnAssign of orders-0 read 6 changes
b: counts map[alice:103 bob:103 carol:103]
`
	if got := out.String(); got != want {
		t.Errorf("it printed\n%s\nwant\n%s", got, want)
	}
}

func TestGuideShowsThisCounter(t *testing.T) {
	page, err := os.ReadFile("../../docs/guide/own-consumer.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("counter.go")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(page, source) {
		t.Error("docs/guide/own-consumer.md has another counter, want all of counter.go")
	}
}

// TestRestoreIgnoresALateChange restores from a changelog that ends with an old
// count, as a frozen member writes it when it wakes up.
func TestRestoreIgnoresALateChange(t *testing.T) {
	cluster := consumertest.NewCluster(t, consumertest.Config{Topics: map[string]int32{changelog: 1}})
	cluster.Produce(t,
		consumertest.Record{Topic: changelog, Key: "alice", Value: `{"count":1,"order":0}`},
		consumertest.Record{Topic: changelog, Key: "alice", Value: `{"count":2,"order":1}`},
		consumertest.Record{Topic: changelog, Key: "alice", Value: `{"count":1,"order":0}`},
	)
	c := &counter{brokers: cluster.Addrs(), log: log.New(io.Discard, "", 0)}
	got, err := c.prepare(t.Context(), &callbacks.Preparation{Partition: strategy.TopicPartition{Topic: orders}})
	if err != nil {
		t.Fatal(err)
	}
	want := &tally{counts: map[string]int{"alice": 2}, nextOrder: 2, nextChange: 3}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("tally = %+v, want %+v", got, want)
	}
}
