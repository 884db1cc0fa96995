// Package metrics exports Prometheus metrics for assignor plugins: whether they
// are running, and counts of their starts, responses and failures.
//
//	catalog, err := plugin.Open(plugin.Config{})
//	err = prometheus.Register(metrics.New(catalog))
//
// All metric names begin with assignkit_plugin_, and docs/reference/metrics.md
// describes them. Every series has a plugin label with the plugin's name. The
// version label comes from the lock file. All other labels have a fixed set of
// values.
//
// Values are read from the catalog at each scrape. A plugin's series exist only
// while it is in use, and its counters restart at zero if it is loaded again.
// Unknown values are omitted instead of being reported as 0.
package metrics
