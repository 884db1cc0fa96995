// Package metrics exports a consumer's metrics to Prometheus. It counts
// rebalances, callbacks, commits and handler failures as they happen, and reads
// the state of each partition on every scrape.
//
//	m := metrics.New(metrics.Config{Group: "billing"})
//	c, err := consumer.New(consumer.Config{Group: "billing", Observer: m, ...})
//	err = m.Watch(c)
//	err = prometheus.Register(m)
//
// A [Collector] serves one consumer or one [consumer.Reader]. If a process has
// several consumers in the same group, give each a different [Config.Client].
//
// All metric names start with assignkit_consumer_. They are described in
// docs/reference/metrics.md, and examples/dashboard has a Grafana dashboard.
// Except for group, client, topic and partition, every label has a fixed set of
// values. Error messages and other free text never become label values.
//
// A partition's series exist only while the member owns the partition. Unknown
// values are omitted instead of being reported as 0. Counters never decrease.
//
// One member of a group exports members_needed, usually the owner of the first
// topic's partition 0. If that partition is not reported, another member takes
// over within about 40 s. Take the maximum over a minute to bridge such a
// change.
package metrics
