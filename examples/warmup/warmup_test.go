package main

import (
	"strings"
	"testing"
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
