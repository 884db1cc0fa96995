// Package realbrokers tests the consumer through its public API, against real
// Kafka brokers that the tests start on loopback. It has only tests, which need
// the build tag kafka:
//
//	go test -tags 'e2e kafka' ./consumer/internal/suites/realbrokers -timeout 40m -parallel 4
package realbrokers
