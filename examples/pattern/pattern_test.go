package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// TestPattern checks the example's output, allowing any order among partitions.
// It runs on virtual time, as a consumer waits seconds to confirm a deletion.
func TestPattern(t *testing.T) { embeddedtest.Virtual(t, testPattern) }

func testPattern(t *testing.T) {
	addrs := embeddedtest.Start(t, embedded.Options{}, topics...).Addrs()
	var out bytes.Buffer
	if err := show(t.Context(), addrs, embeddedtest.NewConfig(), &out); err != nil {
		t.Fatal(err)
	}
	got := strings.Split(strings.TrimSpace(out.String()), "\n")
	slices.Sort(got)
	want := []string{
		"audit: record audit-0-0", "audit: record audit-0-1",
		"done with audit", "done with tenant-bee-retired", "done with tenant-cat",
		"serving audit", "serving tenant-ant", "serving tenant-bee-retired", "serving tenant-cat",
		"tenant-ant is gone: deleted", "tenant-ant: record tenant-ant-0-0", "tenant-ant: record tenant-ant-0-1",
		"tenant-bee-retired: record tenant-bee-retired-0-0", "tenant-bee-retired: record tenant-bee-retired-0-1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("it printed\n%s", out.String())
	}
}
