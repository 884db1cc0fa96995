package consumer_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSaramaHandlerPrepares(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := prepareGroup(t)
		cfg, w := warmUpWith(cfg, takes(time.Second))
		saramaHandlerNew(t, "b", cfg).start()
		w.await(t, 2, "prepare", "done", "assign")
	})
}
