package main

import (
	"net/http"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/consumer/saramagroup"
)

func newWatchedGroup(brokers []string, config *sarama.Config, mux *http.ServeMux) (sarama.ConsumerGroup, error) {
	collector := metrics.New(metrics.Config{Group: "billing"})
	prometheus.MustRegister(collector)
	group, err := saramagroup.Options{Observer: collector}.NewConsumerGroup(brokers, "billing", config)
	if err != nil {
		return nil, err
	}
	state := group.(saramagroup.Group)
	mux.Handle("/ready", health.Ready(state))
	return group, collector.Watch(state)
}
