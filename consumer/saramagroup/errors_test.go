package saramagroup_test

import (
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// noteError notes whether the group's next error matches the given one.
func (h *handler) noteError(g sarama.ConsumerGroup, want error) {
	select {
	case err := <-g.Errors():
		if errors.Is(err, want) {
			h.note("reported %v", want)
		} else {
			h.note("unexpected %v", err)
		}
	case <-time.After(embeddedtest.Patience):
		h.note("no error")
	}
}

var errorComparisons = map[string]comparison{
	"an offset out of range is not reset": {
		config: func(c *sarama.Config) { c.Consumer.Group.ResetInvalidOffsets = false },
		play: func(r *rig, h *handler) {
			r.commitEarlier(50)
			g := r.group("a")
			h.consume = takeOne(h)
			r.consume(r.Context(), g, h)
			h.noteError(g, sarama.ErrOffsetOutOfRange)
			h.setup = r.resetInSetup(3)
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; cleanup [0]; returned <nil>; reported " + sarama.ErrOffsetOutOfRange.Error() +
			"; setup [0]; claim from 3; got 3; cleanup [0]; returned <nil>",
	},
	"a claim returns its context's error in Close": {
		play: func(r *rig, h *handler) {
			g, closed := r.group("a"), make(chan error, 1)
			h.consume = func(s session, _ claim) error {
				go func() { closed <- g.Close() }()
				<-s.Context().Done()
				return s.Context().Err()
			}
			r.consume(r.Context(), g, h)
			h.note("closed %v", <-closed)
		},
		want: "setup [0]; claim from -2; cleanup [0]; returned <nil>; closed <nil>",
	},
}
