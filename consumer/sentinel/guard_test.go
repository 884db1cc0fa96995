package sentinel

import (
	"bufio"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A sentinel that is ready cannot remove the member until it has the member's
// id. So the trouble ends only once that is written.
func TestStuckUntilTheMemberIsWritten(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		near, far := net.Pipe()
		reports := make(chan error, 8)
		member := &consumer.Guarded{Sarama: sarama.NewConfig(), Report: func(err error) { reports <- err }}
		g := newGuard(member, sentinelproto.Settings{}, func() (*session, error) {
			return newSession(near, nil, nil), nil
		})
		defer g.Goodbye()
		defer func() { _ = far.Close() }()
		in := bufio.NewReader(far)
		_, _ = in.ReadString('\n') // the Hello

		g.Tell(consumer.Will{MemberID: "m-1"})
		err := <-reports
		if !errors.Is(err, ErrStuck) {
			t.Fatalf("report = %v, want ErrStuck", err)
		}

		_, _ = io.WriteString(far, `{"Ready":true}`+"\n")
		synctest.Wait()
		if len(reports) > 0 {
			t.Fatalf("report before the member's id was written = %v, want none", <-reports)
		}

		_, _ = in.ReadString('\n')
		err = <-reports
		if err != nil {
			t.Errorf("report = %v, want nil for the recovery", err)
		}
	})
}

// The same holds for a sentinel that replaces another.
func TestReplacedUntilTheMemberIsWritten(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		sentinels := make(chan net.Conn, 2)
		reports := make(chan error, 8)
		member := &consumer.Guarded{Sarama: sarama.NewConfig(), Report: func(err error) { reports <- err }}
		g := newGuard(member, sentinelproto.Settings{}, func() (*session, error) {
			near, far := net.Pipe()
			sentinels <- far
			return newSession(near, nil, nil), nil
		})
		defer g.Goodbye()
		first := <-sentinels
		go func() { _, _ = io.Copy(io.Discard, first) }()
		g.Tell(consumer.Will{MemberID: "m-1"})
		_, _ = io.WriteString(first, `{"Ready":true}`+"\n")
		_ = first.Close()
		err := <-reports
		if !errors.Is(err, ErrEnded) {
			t.Fatalf("report = %v, want ErrEnded", err)
		}

		second := <-sentinels
		defer func() { _ = second.Close() }()
		in := bufio.NewReader(second)
		_, _ = in.ReadString('\n') // the Hello
		_, _ = io.WriteString(second, `{"Ready":true}`+"\n")
		synctest.Wait()
		if len(reports) > 0 {
			t.Fatalf("report before the member's id was written = %v, want none", <-reports)
		}

		_, _ = in.ReadString('\n')
		err = <-reports
		if err != nil {
			t.Errorf("report = %v, want nil for the recovery", err)
		}
	})
}
