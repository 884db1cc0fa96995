package strategy_test

import (
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkChoose lets a member join 499 others that own 10,000 partitions.
func BenchmarkChoose(b *testing.B) {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 10_000}}}
	for m := range 500 {
		owned := strategy.TopicPartitions{Topic: "t"}
		for p := int32(m); m < 499 && p < 10_000; p += 499 {
			owned.Partitions = append(owned.Partitions, p)
		}
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprintf("member-%03d", m), Topics: []string{"t"}, Owned: []strategy.TopicPartitions{owned},
		})
	}
	a := strategy.Choose("fewest", fewest)

	for b.Loop() {
		_, err := a.Assign(b.Context(), g)
		if err != nil {
			b.Fatal(err)
		}
	}
}
