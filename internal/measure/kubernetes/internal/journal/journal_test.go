package journal

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/jsonlines"
)

func TestReaderFollowsWriters(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader := jsonlines.NewReader[Event](file)
	for i := range 3 {
		writer, err := Append(path)
		if err != nil {
			t.Fatal(err)
		}
		defer writer.file.Close()
		err = writer.Write(Event{Kind: Record, Partition: 7, Offset: int64(i), Delay: 5})
		if err != nil {
			t.Fatal(err)
		}
		events, err := reader.All()
		if err != nil || len(events) != i+1 {
			t.Fatalf("events = %v, %v; want %d", events, err, i+1)
		}
		got := events[i]
		want := Event{At: got.At, Process: os.Getpid(), Kind: Record, Partition: 7, Offset: int64(i), Delay: 5}
		if got != want || got.At.IsZero() {
			t.Errorf("got %+v, want %+v with a time", got, want)
		}
	}
}
