package apitest

import (
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// listed has the names of the tests that were passed to [List].
var listed = map[string]bool{"TestConsumerProtocol": true}

// List declares which tests of a suite run under both group protocols, and
// which under only one, keyed by the reason. Call it from an init function.
// [NewMember] fails a test that is not listed, so that none misses the consumer
// protocol by oversight.
func List(bothProtocols []func(*testing.T), oneProtocol map[string][]func(*testing.T)) {
	tests := slices.Clone(bothProtocols)
	for _, more := range oneProtocol {
		tests = append(tests, more...)
	}

	for _, test := range tests {
		name := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		listed[strings.TrimPrefix(path.Ext(name), ".")] = true
	}
}

// BrokerAssigns reports whether a test runs under the consumer protocol. It
// fails a test that was not passed to [List].
func BrokerAssigns(t *testing.T) bool {
	if name, _, _ := strings.Cut(t.Name(), "/"); !listed[name] {
		t.Errorf("%s is not in protocols_test.go, want it in bothProtocols, or in oneProtocol with the reason", name)
	}
	return embeddedtest.Protocol(t) != ""
}

// NewMember is [New] with the group protocol that the test runs under.
func NewMember(t *testing.T, name string, cfg consumer.Config) *App {
	t.Helper()
	if BrokerAssigns(t) {
		if cfg.Assignors != nil {
			t.Fatal("Config.Assignors is set under the consumer protocol, want the test in oneProtocol")
		}
		cfg.GroupProtocol = consumer.GroupProtocolConsumer
	}
	return New(t, name, cfg)
}

// Start runs a new member until the test ends, and records the messages that h
// accepts. A nil handler accepts all.
func Start(t *testing.T, name string, cfg consumer.Config, h consumer.Handler) *App {
	t.Helper()
	m := NewMember(t, name, cfg)
	m.StartHandler(h)
	return m
}

// Runnable drops the case "eager" under the consumer protocol, which has no
// eager rebalancing.
func Runnable[T any](t *testing.T, cases map[string]T) map[string]T {
	if BrokerAssigns(t) {
		delete(cases, "eager")
	}
	return cases
}

// Heartbeats lists the heartbeat request keys of both group protocols.
var Heartbeats = []kmsg.Key{kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat}

// KeyFor returns ConsumerGroupHeartbeat if the test uses the consumer protocol.
// Under the classic protocol, it returns the given key.
func KeyFor(t *testing.T, classic kmsg.Key) kmsg.Key {
	if BrokerAssigns(t) {
		return kmsg.ConsumerGroupHeartbeat
	}
	return classic
}
