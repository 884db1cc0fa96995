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
// # Status fields
//
// [Status] responds with HTML to a browser, and otherwise with JSON. Fields may
// be added.
//
//   - "group", "member", "generation", "state": The member, as in
//     [consumer.Stats].
//   - "revision", "deploy": The member's revision, and for whom it waits in a
//     rolling deploy. Both are omitted if empty.
//   - "policy": Only with rules or a plugin: "version", and any "decided" and
//     "error", as in [consumer.PolicyStats].
//   - "ready", "problems": Whether [Ready] succeeds, and the reasons if not.
//   - "owned": The owned partitions, as {topic: [n]}.
//   - "partitions": The partitions being read: "topic", "partition", "position",
//     "committed", "end", "lag", "pending", "paused" and any "error". Unknown
//     numbers are null. "pending" counts the unfinished records of workers.
//   - "load": Only if the member measures its load: "utilisation", "slowdown",
//     "members_needed" on the member that counts them, and "partitions". Each
//     has "topic", "partition", "share", "too_hot" and, if it is too hot,
//     "advice".
//   - "rebalancing": Only during a rebalance: "began", "cause" and "reason".
//   - "rebalances": The last 20, newest first: the same fields, and
//     "generation", "seconds", "assignor", "leader", "added" and "removed".
//
// docs/reference/metrics.md lists the values of "cause", as rebalance reasons.
package health
