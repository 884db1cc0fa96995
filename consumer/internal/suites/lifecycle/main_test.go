package lifecycle

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	tune.LessGC()
	embeddedtest.Main(m)
}

type member = apitest.App

// Short names for the helpers that most tests use.
var (
	at           = apitest.At
	config       = membertest.Config
	newMember    = apitest.NewMember
	start        = apitest.Start
	startCluster = apitest.StartCluster
)
