package groupclient

import (
	"context"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/wait"
)

// waitsForMembers reports whether the response to a request waits for other
// members. A join without a member id must not be repeated, because each such
// request adds or replaces a member.
func waitsForMembers(r wire.Request) (waits, repeatable bool) {
	switch r := r.(type) {
	case wire.Join:
		return true, r.MemberID != ""
	case wire.Sync:
		return true, true
	}
	return false, false
}

// exchangeHeld sends a JoinGroup or SyncGroup request, whose response waits for
// other members. If the response is slow, exchangeHeld first sends a delivery
// with [Delivery.Held] set.
func (c *connection) exchangeHeld(ctx context.Context, sock socket, r wire.Request, epoch uint64) (wire.Reply, error) {
	waiting, responded := context.WithCancel(ctx)
	defer responded()
	c.client.running.Go(func() {
		if wait.Sleep(waiting, heldAfter) {
			c.client.deliver(Delivery{Input: membership.Tick{}, Held: true, lane: c.id, epoch: epoch})
		}
	})

	cfg := &c.client.cfg
	return sock.exchange(ctx, r, max(cfg.Request, cfg.Rebalance+joinSlack))
}

// An attempt is the result of sending a request on one socket.
type attempt struct {
	socket socket // zero if dialling failed
	reply  wire.Reply
	err    error
}

// exchangeHedged is like exchangeHeld, but repeats the request on a new socket
// from time to time, because a dead connection looks like a slow rebalance.
//
// Earlier sockets stay open, and the first response counts. Kafka responds to
// the latest request. Redpanda responds to the first JoinGroup, and closes the
// connections of later ones.
func (c *connection) exchangeHedged(
	ctx context.Context, first socket, request *membership.Request, epoch uint64,
) (wire.Reply, error) {
	// On return, the remaining senders are first cancelled and then awaited.
	var senders sync.WaitGroup
	defer senders.Wait()
	sending, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan attempt)
	senders.Go(func() { c.try(sending, first, request, epoch, results) })
	began := time.Now()
	delay := firstJoinTimeout
	repeat := time.NewTimer(repeatAfter(request, delay))
	defer repeat.Stop()

	for pending := 1; ; {
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)

		case <-repeat.C:
			if _, syncs := request.Body.(wire.Sync); syncs && time.Since(began) >= firstJoinTimeout {
				c.client.cfg.Logger.Warn("the leader's assignment has not arrived; commits wait for it")
			}
			senders.Go(func() { c.try(sending, socket{}, request, epoch, results) })
			pending++
			delay = 2 * repeatAfter(request, delay)
			repeat.Reset(repeatAfter(request, delay))

		case result := <-results:
			if result.err == nil {
				err := c.keep(result.socket, epoch)
				return result.reply, err
			}

			// Give up if no request is left, or if the coordinator cannot even
			// be dialled.
			pending--
			if pending == 0 || result.socket.Conn == nil {
				return nil, result.err
			}
			repeat.Reset(repeatAfter(request, firstJoinTimeout)) // Kafka never responds to the earlier requests
		}
	}
}

// repeatAfter shortens a delay to fit a short session. It stays as long as it
// can, because a late original that follows its repeat costs the member a
// generation.
func repeatAfter(r *membership.Request, delay time.Duration) time.Duration {
	if r.ShortSession == 0 {
		return delay
	}
	return min(delay, r.ShortSession*7/9)
}

// dialAgain opens the socket for a repeat, in what is left of a short session.
func (c *connection) dialAgain(ctx context.Context, r *membership.Request) (socket, error) {
	if r.ShortSession > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.ShortSession-repeatAfter(r, r.ShortSession))
		defer cancel()
	}
	return c.client.dial(ctx, r.Node, c.timeout)
}

// try sends a request on sock, or on a new socket if sock is zero. It closes
// the socket unless it passes on a response.
func (c *connection) try(
	ctx context.Context, sock socket, r *membership.Request, epoch uint64, results chan<- attempt,
) {
	result := attempt{socket: sock}
	if sock.Conn == nil {
		result.socket, result.err = c.dialAgain(ctx, r)
	}
	if result.err == nil {
		result.reply, result.err = c.exchangeHeld(ctx, result.socket, r.Body, epoch)
	}

	select {
	case results <- result:
		if result.err == nil {
			return
		}
	case <-ctx.Done():
	}

	if result.socket.Conn != nil {
		result.socket.Close()
	}
}
