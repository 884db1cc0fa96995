package responses

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Net.LocalAddr and Net.KeepAlive need real sockets. The test searches its own
// file descriptors for sockets that are connected to the test cluster's port.
func TestSocketSettings(t *testing.T) {
	const keepAlive = 1234
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	fetched := embeddedtest.Inject(t, cluster, kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1})
	conf := sarama.NewConfig()
	conf.Net.LocalAddr, conf.Net.KeepAlive = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}, keepAlive*time.Second
	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: group, Topics: []string{"a"}, Sarama: conf,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer c.Close()
	running.Go(func() { _ = c.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := fetched.Wait(ctx, 1); err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(cluster.ListenAddrs()[0])
	// Go sets the keep-alive just after a connection is established.
	for err = checkSockets(port, keepAlive); err != nil && ctx.Err() == nil; err = checkSockets(port, keepAlive) {
		time.Sleep(50 * time.Millisecond)
	}
	if err != nil {
		t.Error(err)
	}
}

// checkSockets checks the connections of this process to a port.
func checkSockets(port string, keepAlive int) error {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	found := 0
	for _, entry := range entries {
		fd, _ := strconv.Atoi(entry.Name())
		peer, _ := syscall.Getpeername(fd)
		// A client on 127.0.0.2 may have the broker's port number too.
		to, ok := peer.(*syscall.SockaddrInet4)
		if !ok || to.Addr != [4]byte{127, 0, 0, 1} || strconv.Itoa(to.Port) != port {
			continue
		}
		found++
		local, _ := syscall.Getsockname(fd)
		idle, _ := syscall.GetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE)
		if from, ok := local.(*syscall.SockaddrInet4); !ok || from.Addr != [4]byte{127, 0, 0, 2} || idle != keepAlive {
			return fmt.Errorf("a connection is from %v, with a keep-alive of %d s", local, idle)
		}
	}
	if found < 2 {
		return fmt.Errorf("found %d connections, want the group's and the fetcher's", found)
	}
	return nil
}
