package app

import (
	"context"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// A network connects the pod to the broker through a stand-in for a service
// mesh's sidecar.
type network struct {
	sidecar context.Context // ends when the sidecar exits
}

// newNetwork returns a network that fails a given time after SIGTERM, or never
// if that is zero.
func newNetwork(lifetime time.Duration) *network {
	if lifetime == 0 {
		return &network{context.Background()}
	}
	sidecar, exit := context.WithCancel(context.Background())
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	go func() {
		<-terminated
		time.Sleep(lifetime)
		log.Print("the sidecar exited")
		exit()
	}()
	return &network{sidecar}
}

// Dial opens a connection that closes when the sidecar exits.
func (n *network) Dial(kind, address string) (net.Conn, error) {
	if n.sidecar.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: kind, Err: syscall.ECONNREFUSED}
	}
	conn, err := net.DialTimeout(kind, address, 10*time.Second)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(n.sidecar, func() { _ = conn.Close() })
	return conn, nil
}
