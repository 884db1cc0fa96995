package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCommitWindowStopsAtUnfinishedRecord(t *testing.T) {
	var window commitWindow
	var tasks []*poolTask
	for offset := range int64(4) {
		tasks = append(tasks, window.add(&kgo.Record{Offset: offset}))
	}

	const nothing = -1
	for _, step := range []struct{ finish, want int64 }{{1, nothing}, {3, nothing}, {0, 1}, {2, 3}} {
		got := int64(nothing)
		if last := window.finish(tasks[step.finish]); last != nil {
			got = last.Offset
		}
		if got != step.want {
			t.Errorf("finishing %d commits up to %d, want %d", step.finish, got, step.want)
		}
	}
}
