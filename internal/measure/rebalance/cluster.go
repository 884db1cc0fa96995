package main

import (
	"context"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A clusterKind describes the brokers that a [leg] needs.
type clusterKind struct {
	brokers int
	sasl    bool // the brokers accept connections from a [link]
}

// withCluster starts real brokers, calls do, and stops the brokers.
func withCluster(ctx context.Context, kind clusterKind, do func(*kafkatest.Cluster) error) error {
	config := kafkatest.Config{Brokers: kind.brokers, Properties: map[string]string{
		"auto.leader.rebalance.enable": "false", // keeps coordinators from moving during a run
	}}
	if kind.sasl {
		config.Users = map[string]string{linkUser: linkPassword}
		// The proxy ends TLS, so the secure listener has only SASL.
		const protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT,MUTUAL:SSL"
		config.Properties["listener.security.protocol.map"] = protocols
	}
	return kafkatest.Run(ctx, config, do)
}
