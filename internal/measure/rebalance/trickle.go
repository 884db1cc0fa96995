package main

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// A countingDialer counts the bytes that are written to its connections.
type countingDialer struct{ sent atomic.Int64 }

// install makes a Sarama configuration use the dialer.
func (d *countingDialer) install(conf *sarama.Config) {
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = d
}

// Dial opens a connection for Sarama.
func (d *countingDialer) Dial(network, addr string) (net.Conn, error) {
	return d.DialContext(context.Background(), network, addr)
}

// DialContext opens a connection for franz-go.
func (d *countingDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return countingConn{c, &d.sent}, nil
}

type countingConn struct {
	net.Conn
	sent *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Add(int64(n))
	return n, err
}

// A usage holds the measurements that a child process reports.
type usage struct {
	Took    time.Duration `json:"took"`
	Records int64         `json:"records"`
	CPU     time.Duration `json:"cpu"`  // 0 for a backlog, where the parent measures the whole process
	Sent    int64         `json:"sent"` // bytes
	Latency latency       `json:"latency"`
	Peak    float64       `json:"peak"` // resident MiB
}

// steadyState waits for the first record and the warm-up, and then measures
// one window. It fails if the reader does not keep up with the producer.
func steadyState(l load, t *tally) (usage, error) {
	for t.arrived.Load() == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(l.WarmUp)
	return measureWindow(l, t)
}

// measureWindow returns the process's usage in the next l.Window.
func measureWindow(l load, t *tally) (usage, error) {
	cpu, err := processorTime()
	if err != nil {
		return usage{}, err
	}
	began := time.Now()
	records := t.arrived.Load()
	sent := t.dialer.sent.Load()
	time.Sleep(l.Window)
	// A stall can leave a short window empty, so extend it until there is
	// traffic. The caller gives up after loadPatience.
	for l.Window <= time.Second && (t.arrived.Load() == records || t.dialer.sent.Load() == sent) {
		time.Sleep(10 * time.Millisecond)
	}
	u := usage{Took: time.Since(began), Records: t.arrived.Load() - records, Sent: t.dialer.sent.Load() - sent}
	u.CPU, err = processorTime()
	if err != nil {
		return usage{}, err
	}
	u.CPU -= cpu
	// Up to a second's worth of records may be in flight when the window ends.
	if least := max(1, int64(float64(l.Rate)*(l.Window-time.Second).Seconds())); u.Records < least {
		return usage{}, fmt.Errorf("read %d records in %v, want at least %d", u.Records, l.Window, least)
	}
	return u, nil
}
