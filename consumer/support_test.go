package consumer_test

import (
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// startCluster starts an embedded cluster with topics.
func startCluster(t *testing.T, topics ...embedded.Topic) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{}, topics...)
}

// A member is a consumer under test. It keeps a list of its callbacks, handled
// records and events.
type member struct{ *apitest.App }

var config, text = membertest.Config, membertest.Names

// Short names for the shared helpers.
var (
	at            = apitest.At
	ended         = apitest.Cancelled
	expectRecords = apitest.ExpectRecords
	expectWaiting = apitest.ExpectPending
	from          = apitest.FromOffset
	fromOffset    = apitest.FromOffset
	fromTime      = apitest.FromTime
	inOrder       = apitest.InOrder
	newReading    = apitest.NewReading
	onceEach      = apitest.OnceEach[*member]
	read          = apitest.Read
	readerConfig  = apitest.ReaderConfig
	stored        = apitest.Stored
	toOffset      = apitest.ToOffset
	toTime        = apitest.ToTime
)

type (
	logged  = apitest.Log
	reading = apitest.Reading
)

// newMember makes a member that records each callback and also runs
// cfg.Callbacks.
func newMember(t *testing.T, name string, cfg consumer.Config) *member {
	t.Helper()
	if brokerAssigns(t) {
		if cfg.Assignors != nil {
			t.Fatal("a test of a client-side assignor cannot run under the consumer protocol")
		}
		cfg.GroupProtocol = consumer.GroupProtocolConsumer
	}
	return &member{apitest.New(t, name, cfg)}
}

// start runs a member until the test ends, and records the messages that h
// accepts. A nil handler accepts all.
func start(t *testing.T, name string, cfg consumer.Config, h consumer.Handler) *member {
	t.Helper()
	m := newMember(t, name, cfg)
	m.run(h)
	return m
}

func (m *member) run(h consumer.Handler) { m.StartHandler(h) }

func (m *member) polls(what string, condition func() bool) {
	m.T.Helper()
	m.Polls(what, condition)
}

func (m *member) close() error {
	m.T.Helper()
	return m.CloseResult()
}

func (m *member) closes() {
	m.T.Helper()
	m.Closes()
}
