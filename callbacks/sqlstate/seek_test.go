package sqlstate

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

func TestReleaseNamesTheUnstoredRecords(t *testing.T) {
	p := strategy.TopicPartition{Topic: "orders"}
	m := &Member{claims: map[strategy.TopicPartition]*claim{p: {progress: progress{floor: 5}}}}

	err := m.checkRelease([]offsetstore.Span{{Partition: p, First: 0, Next: 10}}, true)

	const want = "without storing records 5 to 9 of orders-0"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("checkRelease = %v, want an error with %q", err, want)
	}
}
