//go:build unix

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

func TestCompare(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var out strings.Builder
	small := shape{name: "small", members: 1, topics: 2, idles: true}
	o := options{runs: 1, idle: tick, settle: time.Second / 10}
	err = compare(t.Context(), &out, cluster.ListenAddrs(), small, o)
	if err != nil {
		t.Fatal(err)
	}
	if rows := strings.Count(out.String(), "| small |"); rows != 5 {
		t.Errorf("the table has %d rows, want 5:\n%s", rows, &out)
	}
}
