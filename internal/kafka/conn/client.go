package conn

import (
	"sync"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
)

// NewClient is like [sarama.NewClient], but it never changes conf, and the
// client negotiates request versions with every kind of broker.
//
// For a host name of Azure Event Hubs, Sarama overwrites Version with 1.0. Its
// requests then silently lose newer fields, such as the member that fences a
// transaction.
func NewClient(addrs []string, conf *sarama.Config) (sarama.Client, error) {
	if conf == nil {
		conf = sarama.NewConfig()
	}
	own := *conf
	client, err := sarama.NewClient(addrs, &own)
	if err != nil {
		return nil, err
	}

	lowered := !own.Version.IsAtLeast(conf.Version)
	if lowered && conf.ApiVersionsRequest {
		own.Version = conf.Version
		// From 3.9, Sarama sends ApiVersions 4, on which Event Hubs is reported
		// to reset the connection.
		if own.Version.IsAtLeast(sarama.V3_9_0_0) {
			own.Version = sarama.V3_8_0_0
		}
	}
	return client, nil
}

// VersionHint returns a suffix for an error about a version that is too old. It
// is empty unless Sarama may have set that version itself.
func VersionHint(version sarama.KafkaVersion) string {
	if version != sarama.V1_0_0_0 {
		return ""
	}
	return " (for Azure Event Hubs, Sarama's constructors write 1.0.0 into the configuration that they are given)"
}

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
