package consumer_test

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	tune.LessGC()
	embeddedtest.Main(m)
}

// config is a short name for the helper that most tests use.
var config = membertest.Config

// mentions reports whether err is an error whose message contains part.
func mentions(err error, part string) bool { return err != nil && strings.Contains(err.Error(), part) }
