//go:build kafka

package realbrokers_test

import (
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// A member is a consumer under test, to which this package adds methods.
type member struct{ *apitest.App }

// Short names for the shared helpers.
var (
	at            = apitest.At
	config        = membertest.Config
	earliest      = apitest.Earliest
	ended         = apitest.Cancelled
	expectRecords = apitest.ExpectRecords
	expectWaiting = apitest.ExpectPending
	from          = apitest.FromOffset
	fromTime      = apitest.FromTime
	inOrder       = apitest.InOrder
	now           = apitest.Now
	onceEach      = apitest.OnceEach[*member]
	read          = apitest.Read
	readerConfig  = apitest.ReaderConfig
	stored        = apitest.Stored
	toOffset      = apitest.ToOffset
	toTime        = apitest.ToTime
)

func newMember(t *testing.T, name string, cfg consumer.Config) *member {
	t.Helper()
	return &member{apitest.New(t, name, cfg)}
}

// start runs a new member until the test ends.
func start(t *testing.T, name string, cfg consumer.Config, h consumer.Handler) *member {
	t.Helper()
	m := newMember(t, name, cfg)
	m.StartHandler(h)
	return m
}
