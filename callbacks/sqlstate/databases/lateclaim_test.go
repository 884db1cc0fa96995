package databases

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// fenceOwner runs a program, has another member claim its partition, and returns
// the program's result after at most 25 s. meanwhile runs before that claim.
func fenceOwner(t *testing.T, program program, seed uint64, meanwhile func(*world)) error {
	w := newWorld(t, openSQLite(t), program, seed)
	w.calm.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- program.run(w.newInstance(), ctx) }()
	w.produceToAll()
	w.catchUp()

	meanwhile(w)
	assign(t, w.newInstance().member, orders(0))
	w.produce(0, 5)

	err := <-ended
	w.check()
	return err
}

// A member that freezes in OnAssign can claim a partition after its next owner.
// That owner must end, as only a new claim helps.
func TestLateClaimEndsTheOwner(t *testing.T) {
	for _, program := range programs {
		if program.refused {
			continue
		}
		for _, seed := range []uint64{0, 3} { // each protocol
			embeddedtest.RunVirtual(t, fmt.Sprintf("%s/%d", program.name, seed), func(t *testing.T) {
				err := fenceOwner(t, program, seed, func(*world) {})

				if !errors.Is(err, sqlstate.ErrFenced) || !strings.Contains(err.Error(), "restart this member") {
					t.Errorf("the process ended with %v, want ErrFenced and the way out", err)
				}
			})
		}
	}
}

// A member that cannot reach its coordinator may be the former owner.
func TestFencedMemberWithoutHeartbeatsGoesOn(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		err := fenceOwner(t, programs[0], 0, func(w *world) {
			embeddedtest.Control(t, w.cluster.Fake(), kmsg.Heartbeat, func(kmsg.Request) (kmsg.Response, error, bool) {
				w.cluster.Fake().KeepControl()
				return nil, errors.New("the connection is closed"), true
			})
			time.Sleep(time.Second) // for the heartbeat in flight
		})

		if errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("the process ended with %v, want it to go on", err)
		}
	})
}
