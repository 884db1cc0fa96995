package kafkatest

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// These ports are below the ephemeral range, so an outgoing connection cannot
// take the port of a stopped broker.
const (
	firstPort = 15000
	lastPort  = 31000
)

// freePorts returns ports that nobody listens on.
func freePorts(n int) ([]int, error) {
	var ports []int
	for range 100 * n {
		port := firstPort + rand.IntN(lastPort-firstPort)
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		defer func() { _ = l.Close() }() // keep the port open until the end, so that it is not picked twice
		if ports = append(ports, port); len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("there are no %d free ports between %d and %d", n, firstPort, lastPort)
}
