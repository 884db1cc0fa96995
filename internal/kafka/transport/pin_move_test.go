package transport_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// The client is idle, so only the survey can show that its cluster still runs.
func TestNoMoveIfTheClusterRespondsToTheSurvey(t *testing.T) {
	for name, wantMove := range map[string]bool{"a broker responds": false, "no broker responds": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := fakecluster.New(t, fakecluster.Options{})
			defer cluster.Close()
			cluster.NewNeighbour(fakecluster.Options{})
			pin := transport.NewPin(conn.NewGate(cluster.NewClient("member")), "", func(string, error) {})
			defer pin.Break()
			conf := sarama.NewConfig()
			conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, pin
			brokers := conn.NewDirectory([]string{fakecluster.Bootstrap})
			brokers.Set(1, cluster.Addr(1))
			_, err := transport.Dial(t.Context(), conf, fakecluster.Bootstrap, time.Second)
			if err != nil {
				t.Fatal(err)
			}

			cluster.Misroute(true, fakecluster.Bootstrap)
			cluster.Misroute(wantMove, cluster.Addr(1))
			_, err = transport.Dial(t.Context(), conf, fakecluster.Bootstrap, time.Second)
			if _, foreign := errors.AsType[*transport.ForeignError](err); !foreign {
				t.Fatalf("Dial = %v, want a ForeignError", err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			moved := pin.AwaitMove(ctx, conf, brokers) != nil
			if moved != wantMove {
				t.Errorf("moved = %v, want %v", moved, wantMove)
			}
		})
	}
}
