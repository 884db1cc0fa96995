package apitest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/wait"
)

// StartCluster starts an embedded cluster with topics.
func StartCluster(t *testing.T, topics ...embedded.Topic) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{}, topics...)
}

// DeleteTopic deletes a topic, and fails the test on an error.
func DeleteTopic(t *testing.T, cluster *embedded.Cluster, topic string) {
	t.Helper()
	if err := embeddedtest.Admin(t, cluster).DeleteTopic(topic); err != nil {
		t.Fatal(err)
	}
}

// Hold delays the responses to one kind of request until release is closed.
func Hold(fake *kfake.Cluster, key kmsg.Key) (entered chan struct{}, release chan struct{}) {
	entered, release = make(chan struct{}, 1000), make(chan struct{})
	fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
		if !wait.Closed(release) {
			fake.KeepControl()
			entered <- struct{}{}
			fake.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	return entered, release
}

// CreateTopic creates a topic, and fails the test on an error.
func CreateTopic(t *testing.T, cluster *embedded.Cluster, topic embedded.Topic) {
	t.Helper()
	if err := cluster.Create(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}
