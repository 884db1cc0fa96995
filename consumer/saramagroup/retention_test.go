package saramagroup_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// passCommit leaves a commit at 3, and a log from 8 to 10. It returns the log's
// records.
func (r *simulation) passCommit() []fakecluster.RecordID {
	r.adjust = fromNewest
	ids := r.produce(0, 10)
	r.fake.SetCommitted(r.name, r.at(0), 3, "")
	r.fake.DeleteRecords(r.at(0), 8)
	return ids[8:]
}

func TestACommitBeforeTheLogResumesAtItsStart(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		r.fake.SetCommitted(r.name, r.at(0), 1, "")
		r.fake.DeleteRecords(r.at(0), 3)
		var logs transcript
		options := *r.options
		options.Logger = slog.New(slog.NewTextHandler(&logs, nil))
		g, err := options.NewConsumerGroup(r.addrs, r.name, r.configOf("a"))
		r.must(err)
		defer func() { _ = g.Close() }()

		h := &handler{quiet: true}
		h.consume = func(_ session, c claim) error {
			if c.Partition() == 0 {
				h.note("from %d", c.InitialOffset())
				h.take(c)
			}
			return drain(c)
		}
		r.keepConsuming(r.Context(), g, h)

		time.Sleep(time.Minute)
		r.equal("calls", h, "setup [0 1]; from -2; got 3")
		r.equal("reports in the log", strings.Count(logs.String(), "wanted=1 start=3 end=5 next=3"), 1)
	})
}

// The claim checks its start itself if no fetch does.
func TestACommitBeforeTheLogWhileFetchesFail(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		retained := r.passCommit()
		recovers := time.Now().Add(time.Minute)
		r.adjust = func(c *sarama.Config) {
			fromNewest(c)
			proxy := faultnet.New(r.networks[len(r.networks)-1].DialContext)
			c.Net.Proxy.Dialer = proxy
			proxy.SetEdit(func(x *faultnet.Exchange) {
				if x.Request.Key() == kmsg.Fetch.Int16() && time.Now().Before(recovers) {
					x.Refuse(int16(sarama.ErrTopicAuthorizationFailed))
				}
			})
		}

		var seen tally
		h := seen.marking(0)
		r.start("a", h)
		r.await(h, "claim", 1)
		time.Sleep(time.Until(recovers))

		r.expectOnce(&seen, retained)
	})
}

func TestRetentionOvertakesARunningClaim(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.adjust = fromNewest
		var seen tally
		h := seen.marking(0)
		r.start("a", h)
		r.await(h, "claim", 1)
		ids := r.produce(0, 3)
		r.expect(&seen, ids)

		r.fake.Ignore(kmsg.Fetch)
		time.Sleep(time.Second)
		ids = append(ids, r.produce(0, 7)[5:]...)
		r.fake.DeleteRecords(r.at(0), 8)
		r.fake.Ignore()
		time.Sleep(time.Minute)

		r.expectOnce(&seen, ids)
	})
}

func TestAProgramCanSkipToTheEnd(t *testing.T) {
	for name, prepare := range map[string]func(*simulation, *handler){
		"commit beyond the end": func(r *simulation, _ *handler) { r.fake.SetCommitted(r.name, r.at(0), 50, "") },
		"OffsetNewest in Setup": func(r *simulation, h *handler) { h.setup = r.resetInSetup(sarama.OffsetNewest) },
	} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 1, func(r *simulation) {
				r.passCommit()
				var seen tally
				h := seen.marking(0)
				prepare(r, h)

				r.start("a", h)
				r.await(h, "claim from -1", 1)

				r.expectOnce(&seen, r.produce(0, 1))
			})
		})
	}
}
