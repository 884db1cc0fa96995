package conn_test

import (
	"net"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

func TestUserTimeoutReachesTheKernel(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	c, err := conn.DialerWithUserTimeout(sarama.NewConfig(), time.Minute).Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	file, err := c.(*net.TCPConn).File()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	got, err := unix.GetsockoptInt(int(file.Fd()), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	if got != 60_000 || err != nil {
		t.Errorf("TCP_USER_TIMEOUT = %d, %v; want 60000", got, err)
	}
}
