package main

import (
	"context"
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// The test of the README's commands builds the plugin, and runs this program
// with it.
func Example() {
	if err := consume(context.Background(), modulo); err != nil {
		fmt.Println(err)
	}
	// Output:
	// joining with cooperative-modulo
	// assigned [{orders [0 1 2]}]
	// revoked [{orders [0 1 2]}]
}

// The group has committed 1,000 records when it first runs with tallies. The
// first owner then commits more, and crashes.
func TestTallyBeginsAtTheCommitAndOutlivesACrash(t *testing.T) {
	for _, commit := range []int64{1000, 0} {
		p := strategy.TopicPartition{Topic: fmt.Sprint("at-", commit)}
		for _, committed := range []int64{commit, commit + 500} {
			a := &callbacks.Assignment{
				Added:     strategy.ByTopic([]strategy.TopicPartition{p}),
				Committed: map[strategy.TopicPartition]callbacks.Offset{p: {Offset: committed}},
			}

			_, err := tallies.Load(t.Context(), a, p)

			if got := a.End()[p]; err != nil || got.Offset != commit {
				t.Errorf("with a commit of %d, Load() starts at %v, %v; want offset %d", committed, got, err, commit)
			}
		}
	}
}
