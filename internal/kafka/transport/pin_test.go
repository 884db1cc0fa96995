package transport_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestPinKeepsTheFirstCluster(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		conf := embeddedtest.NewConfig()
		pin := transport.NewPin(conn.NewGate(embeddedtest.Dialer{}), "", func(string, error) {})
		defer pin.Break()
		conf.Net.Proxy.Dialer = pin
		dial := func(id string) error {
			cluster := embeddedtest.Start(t, embedded.Options{Fake: []kfake.Opt{kfake.ClusterID(id)}})
			_, err := transport.Dial(t.Context(), conf, cluster.Addrs()[0], time.Second)
			return err
		}
		if err := dial("ours"); err != nil {
			t.Fatal(err)
		}
		err := dial("theirs")
		foreign, ok := errors.AsType[*transport.ForeignError](err)
		if !ok || foreign.Got != "theirs" || pin.ClusterID() != "ours" {
			t.Errorf("got %v, and the pin has %q", err, pin.ClusterID())
		}
	})
}
