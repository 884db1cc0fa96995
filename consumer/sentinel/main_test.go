package sentinel_test

import (
	"os"
	"testing"

	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// roleVariable selects the program that a child test binary acts as.
const roleVariable = "SENTINEL_TEST_ROLE"

func TestMain(m *testing.M) {
	role := os.Getenv(roleVariable)
	if role != "unhooked" {
		sentinel.Main()
	}
	if role != "" {
		play(role)
		os.Exit(0)
	}
	tune.Parallel(16)
	embeddedtest.Main(m)
}
