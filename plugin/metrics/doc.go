// Package metrics exports Prometheus metrics for assignor plugins: whether each
// plugin is running, and how often it has started, responded and failed.
//
//	catalog, err := plugin.Open(plugin.Config{})
//	err = prometheus.Register(metrics.New(catalog))
//
// All metric names begin with assignkit_plugin_, and docs/reference/metrics.md
// describes them. Every series has a plugin label with the plugin's name. The
// version label comes from the lock file. All other labels have a fixed set of
// values.
//
// The collector reads its values from the catalog at each scrape. A plugin's
// series exist only while the plugin is in use, and its counters restart at
// zero if it is loaded again. A value that is unknown, such as the time of the
// last failure of a plugin that has never failed, is omitted instead of being
// reported as 0.
package metrics
