//go:build kafka

package realbrokers_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A sharedTest is a test on a shared cluster. Tests share clusters because starting
// a broker takes longer than most tests.
type sharedTest struct {
	name string
	run  func(*testing.T, *realCluster)
}

func (c *realCluster) try(t *testing.T, sharedTests []sharedTest) {
	for _, sharedTest := range sharedTests {
		t.Run(sharedTest.name, func(t *testing.T) { sharedTest.run(t, c) })
	}
}

// tryAtOnce runs tests in parallel.
func (c *realCluster) tryAtOnce(t *testing.T, sharedTests []sharedTest) {
	for _, sharedTest := range sharedTests {
		t.Run(sharedTest.name, func(t *testing.T) {
			t.Parallel()
			sharedTest.run(t, c)
		})
	}
}

// TestKafka runs the tests that need one broker and never stop it.
func TestKafka(t *testing.T) {
	startKafka(t, kafkatest.Config{Properties: map[string]string{"log.cleaner.backoff.ms": "100"}}).try(t, []sharedTest{
		{"accept", kafkaAccept}, {"poll", kafkaPoll}, {"pattern", kafkaPattern},
		{"signals", kafkaSignals}, {"reader", kafkaReader}, {"wild", kafkaWild}, {"mixed", kafkaMixed},
		{"converted", kafkaConverted}, {"consumer protocol", kafkaConsumerProtocol}, {"application", kafkaApplication},
		{"leaderless", kafkaLeaderless}, {"recreated", kafkaRecreated}, {"static leader", kafkaStaticLeader},
		{"recipes", kafkaRecipes}, {"reuse", kafkaReuse},
	})
}

// TestKafkaBrokers runs the longer tests on three brokers. Each test must leave
// all brokers running.
func TestKafkaBrokers(t *testing.T) {
	startKafka(t, kafkatest.Config{Brokers: 3}).try(t, []sharedTest{
		{"rolling", kafkaRolling}, {"reader", kafkaReaderBrokers},
	})
}
