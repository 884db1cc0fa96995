package main

import (
	"bytes"
	"testing"
)

// TestShow runs the example.
func TestShow(t *testing.T) {
	var out bytes.Buffer
	if err := show(t.Context(), &out); err != nil {
		t.Fatal(err)
	}

	const want = "the first member comes back: sqlstate: payments-0 was claimed by another member: the stored epoch " +
		"is 2, this member has 1\nalice: 10\nbob: 10\ncarol: 10\n"
	if got := out.String(); got != want {
		t.Errorf("it printed\n%swant\n%s", got, want)
	}
}
