package conn

import (
	"sync"

	"github.com/rcrowley/go-metrics"
)

// A Registry keeps Sarama's metrics registered until Release is called. Without
// this wrapper, closing one sarama.Broker would unregister metrics that all
// connections share.
type Registry struct {
	metrics.Registry
	names sync.Map
}

// GetOrRegister returns or registers a metric, and records its name for
// [Registry.Release].
func (r *Registry) GetOrRegister(name string, metric any) any {
	if _, known := r.names.Load(name); !known {
		r.names.Store(name, true)
	}
	return r.Registry.GetOrRegister(name, metric)
}

// Unregister does nothing. Only Release unregisters metrics.
func (r *Registry) Unregister(string) {}

// Release unregisters all metrics that were registered through r.
func (r *Registry) Release() {
	for name := range r.names.Range {
		r.Registry.Unregister(name.(string))
	}
}
