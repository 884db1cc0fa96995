package main

import (
	"bytes"
	"testing"
)

// TestShow runs the example, which checks its own result against a batch join.
func TestShow(t *testing.T) {
	var out bytes.Buffer
	if err := show(t.Context(), &out); err != nil {
		t.Fatal(err)
	}
	const want = `order-001: 2 pears, paid by card
order-002: 3 plums, paid by card
order-003: 1 figs, paid by cash
order-004: 2 apples, paid by card
order-006: 1 plums, paid by cash
...
120 orders, 88 payments, 88 joined, 32 unpaid: matches a batch join
4 partition pairs moved in two rebalances, with their unmatched records
`
	if got := out.String(); got != want {
		t.Errorf("it printed\n%s\nwant\n%s", got, want)
	}
}
