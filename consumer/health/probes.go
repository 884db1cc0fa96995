package health

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/assignkit/assignkit/consumer"
)

// stateEnded is [consumer.Stats.State] after Run has returned.
const stateEnded = "ended"

// A Source is a [*consumer.Consumer], a [*consumer.Reader] or a
// saramagroup.Group.
type Source interface {
	Stats() consumer.Stats
	Ready() error
}

// Live returns a liveness probe. It responds with 503 once Run has returned,
// and with 200 before that.
//
// A broker outage, a rebalance and a failing record all count as live, because
// a restart does not fix them. To restart a process whose handler is stuck, set
// [consumer.Config.LeaveWhenStuck].
func Live(s Source) http.Handler {
	return probe(func() error {
		if s.Stats().State != stateEnded {
			return nil
		}
		return errors.Join(errors.New("the consumer has ended"), s.Ready())
	})
}

// Ready returns a readiness probe. It responds with 200 if
// [consumer.Consumer.Ready] returns nil, and otherwise with 503 and the reasons.
//
// A member becomes ready when it has joined its group, even without partitions,
// and stays ready in a rebalance. So a rolling deploy stops an old member only
// when a new one can take over.
func Ready(s Source) http.Handler { return probe(s.Ready) }

func probe(check func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		setHeaders(w, "text/plain; charset=utf-8")
		if err := check(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
}

func setHeaders(w http.ResponseWriter, contentType string) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
}
