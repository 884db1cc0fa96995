// Package health has HTTP handlers for a consumer's liveness, readiness and
// status.
//
//	history := health.NewHistory(cfg.Observer) // which may be nil
//	cfg.Observer = history
//	c, err := consumer.New(cfg)
//	...
//	mux.Handle("GET /livez", health.Live(c))
//	mux.Handle("GET /readyz", health.Ready(c))
//	mux.Handle("GET /status", health.Status(c, history))
//
// The handlers send no request to a broker. They do not authenticate, and they
// show the names of the group and its topics. For an error or panic of a handler,
// callback or plugin, they show only where it happened, and its kind. Its text
// may quote a record, so it goes to the log.
//
// [Status] lists the fields of its JSON response.
//
// # Probes in a backlog
//
// The consumer yields between handler calls, so probes and heartbeats get their
// turn in a backlog. It cannot yield inside a long record or batch, in a Sarama
// handler, or while it only decompresses. A probe then waits for at least one
// of Go's time slices, 10 ms of CPU time, for each busy partition.
//
// If goroutines that never yield keep all CPUs busy, short handler calls can
// get less CPU time than with Sarama.
package health
