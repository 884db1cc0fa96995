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
// show topic names and the errors of your record handlers. Serve them on a
// private port.
//
// [Status] lists the fields of its JSON response.
package health
