package fetch_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// If a leader returns no records below its high watermark, the fetcher retries
// and reports an error until they arrive.
func TestNoRecords(t *testing.T) { embeddedtest.Virtual(t, testNoRecords) }

func testNoRecords(t *testing.T) {
	s := scripted(t, 1, 1)
	behind := records(5, 5, 0, -1, 5)
	full := false // guarded by s.mu
	s.answer = func(_ int32, _ *kmsg.FetchRequest, p kmsg.FetchRequestTopicPartition, to *kmsg.FetchResponseTopicPartition) {
		if full {
			serve([]batch{behind}, p, to)
		}
	}
	f := embeddedFetcher(t, s.cluster, fetch.Config{})
	p := f.open("orders", 0, from(0))
	embeddedtest.Eventually(t, "it is in trouble", func() bool { return errors.Is(p.State().Err, fetch.ErrNoRecords) })
	if is := p.State(); is.Next != 0 || is.End != 1000 || is.Bytes != 0 {
		t.Errorf("%+v", is)
	}
	s.mu.Lock()
	full = true
	s.mu.Unlock()
	wantOffsets(t, offsets(t, p, 1), 5, 6)
	if err := p.State().Err; err != nil {
		t.Error(err)
	}
}
