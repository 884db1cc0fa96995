package assignors

import (
	"strings"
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
	config       = membertest.Config
	newMember    = apitest.NewMember
	start        = apitest.Start
	startCluster = apitest.StartCluster
	text         = membertest.Names
)

// mentions reports whether err is an error whose message contains part.
func mentions(err error, part string) bool { return err != nil && strings.Contains(err.Error(), part) }
