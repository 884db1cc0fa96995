// Command service is a consumer set up for production. It has health probes, a
// status page and metrics, and hands its partitions over on SIGTERM. Orders
// that fail go to a retry topic, and from there to a dead-letter topic.
// The manifest of docs/guide/own-consumer.md fits it.
//
// Without -brokers, it runs on an in-process cluster with five sample orders.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/metrics"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	listen := flag.String("listen", "127.0.0.1:8080", "address for probes, status and metrics")
	delay := flag.Duration("retry-after", 10*time.Second, "how long an order waits in the retry topic")
	flag.Parse()
	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	addrs, stop := strings.Split(*brokers, ","), func() {}
	if *brokers == "" {
		addrs, stop = embeddedCluster()
	}
	fmt.Printf("status: http://%s/status\n", listener.Addr())
	err = serve(context.Background(), addrs, listener, *delay, os.Stdout)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func serve(ctx context.Context, brokers []string, listener net.Listener, delay time.Duration, out io.Writer) error {
	billing := &service{delay: delay, out: log.New(out, "", 0)}

	collector := metrics.New(metrics.Config{Group: "billing"})
	history := health.NewHistory(collector) // passes events on to the collector
	cfg := consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{ordersTopic, retryTopic},
		Failure:  consumer.FailurePolicy{Retries: 2, DeadLetter: billing.forward},
		Observer: history, Callbacks: callbacks.Funcs{OnAssign: readAllRetries},
		CloseTimeout: time.Minute,
	}
	err := consumer.FromEnvironment(&cfg) // such as ASSIGNKIT_REVISION
	if err != nil {
		return err
	}
	member, err := consumer.New(cfg)
	if err != nil {
		return err
	}

	registry := prometheus.NewRegistry()
	if err := errors.Join(collector.Watch(member), registry.Register(collector)); err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("GET /livez", health.Live(member))
	mux.Handle("GET /readyz", health.Ready(member))
	mux.Handle("GET /status", health.Status(member, history))
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = server.Serve(listener) }() // the health probes detect a failed server
	defer func() { _ = server.Close() }()

	ctx = member.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
	return member.Run(ctx, billing.handle)
}
