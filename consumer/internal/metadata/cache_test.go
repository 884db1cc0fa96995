package metadata_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestLookupDoesNotWaitForListing(t *testing.T) {
	embeddedtest.Virtual(t, testLookupDoesNotWaitForListing)
}

func testLookupDoesNotWaitForListing(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2})
	began, looked := make(chan struct{}, 16), make(chan struct{})
	c.Fake().ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.MetadataRequest).Topics == nil {
			began <- struct{}{}
			c.Fake().SleepControl(func() { <-looked })
		}
		return nil, nil, false
	})
	cache := metadata.New(c.Config("test"), conn.NewDirectory(c.Addrs()), time.Minute)
	defer cache.Close()
	listed := make(chan error)
	go func() {
		_, err := cache.Refresh(t.Context(), nil, nil)
		listed <- err
	}()
	<-began

	if _, err := cache.Refresh(t.Context(), []string{"orders"}, nil); err != nil {
		t.Error(err)
	}
	if topic := cache.Topic("orders"); topic == nil || topic.Partition(1) == nil || topic.Partition(2) != nil {
		t.Errorf("during the listing, the cache has %+v", topic)
	}
	close(looked)
	if err := <-listed; err != nil {
		t.Error(err)
	}
}
