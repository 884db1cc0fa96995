package main

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKeyOrderFindsWrongDeliveries(t *testing.T) {
	for name, test := range map[string]struct {
		order []int
		wrong bool
	}{
		"in order": {order: []int{0, 1, 2}},
		"swapped":  {order: []int{0, 2, 1}, wrong: true},
		"repeated": {order: []int{0, 1, 1}, wrong: true},
	} {
		written, read := &keyOrder{}, newKeyOrder(load{Partitions: 1, Each: 3})
		var values [][]byte
		for range 3 {
			record := &kgo.Record{Value: make([]byte, 10)}
			written.number(record, backlogKeys, rand.New(rand.NewPCG(1, 2))) // one key for each partition
			values = append(values, record.Value)
		}

		for _, i := range test.order {
			read.add(values[i])
		}

		if _, err := read.measure(time.Now()); (err != nil) != test.wrong {
			t.Errorf("%s: measure() = %v, want an error: %t", name, err, test.wrong)
		}
	}
}
