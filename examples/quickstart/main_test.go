package main

import (
	"bufio"
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func TestContract(t *testing.T) {
	strategytest.Options{Patience: time.Minute}.Run(t,
		func() strategy.Assignor { return strategy.Choose("modulo", modulo) })
}

func TestConsume(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{},
		embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = w
	stop, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		result <- consume(stop, cluster.Addrs())
		_ = w.Close()
	}()
	var lines []string
	for s := bufio.NewScanner(r); s.Scan(); {
		lines = append(lines, s.Text())
		if len(lines) == 2 {
			cancel()
		}
	}
	want := []string{"assigned [{orders [0]}]", "orders 0 0", "revoked [{orders [0]}]"}
	if err := <-result; err != nil || !slices.Equal(lines, want) {
		t.Errorf("printed %q, returned %v", lines, err)
	}
}
