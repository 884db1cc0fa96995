package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/loop"
)

// A Sentinel is a helper process that sends LeaveGroup on behalf of a member
// whose process has died. Other members then take over at once, not after
// [Config.SessionTimeout]. Package consumer/sentinel implements it; see
// docs/operate/recover-from-crashes.md.
type Sentinel interface {
	// Check returns an error if the sentinel cannot guard a member with these
	// connection settings. [New] calls it, and fails with that error.
	Check(conf *sarama.Config) error
	// Guard starts watching for the death of a member's process. It is called
	// before the member joins its group. If guarding fails, the failure is
	// reported but does not keep the member from joining.
	Guard(m Guarded) Guard
}

// Guarded describes a member to its sentinel. Only authors of a [Sentinel] need it.
type Guarded struct {
	Group      string
	InstanceID string         // "" for a dynamic member
	Sarama     *sarama.Config // the member's connection settings; do not change them
	// SessionTimeout is how long the group takes to remove a dead member
	// without a sentinel.
	SessionTimeout time.Duration
	// Report tells the consumer whether the member is guarded. Call it with an
	// error when the sentinel stops guarding the member, and with nil when
	// guarding resumes. Any goroutine may call Report. It does not block, and
	// does nothing after Goodbye has returned.
	Report func(err error)
}

// A Guard is a sentinel's handle for one member. The consumer calls one method
// at a time. If a method panics or calls runtime.Goexit, the consumer reports
// [SentinelTrouble] and keeps running. Only authors of a [Sentinel] need it.
type Guard interface {
	// Tell sends the sentinel a [Will], which names the member to remove if the
	// process dies. Tell blocks until delivery of the Will is guaranteed, but
	// for no more than 100 ms.
	Tell(w Will)
	// Goodbye stops guarding the member, so that the sentinel does not remove
	// it. Goodbye returns within seconds and releases all resources.
	Goodbye()
}

// A Will tells a sentinel what to do if the member's process dies. Only authors of
// a [Sentinel] need it.
type Will struct {
	MemberID    string   // the member to remove; "" for none
	Coordinator string   // the coordinator's last known host:port; "" if unknown
	Brokers     []string // host:port addresses of brokers to ask for the coordinator
	// Peers are the UDP addresses of the members to notify of the rebalance.
	// PeerKey is the key that those members expect in the notification. See
	// [Config.Nudge].
	Peers   []netip.AddrPort
	PeerKey [8]byte
}

// A sentinelClient sends the member's current identity to its [Sentinel]. The
// zero value has no sentinel.
type sentinelClient struct {
	runner *runner
	guard  Guard
	last   Will
	failed bool // the last call of the sentinel panicked or exited
}

// begin asks the sentinel, if there is one, to guard the member.
func (s *sentinelClient) begin(r *runner) {
	s.runner = r
	if r.cfg.Sentinel == nil {
		return
	}

	member := Guarded{
		Group: r.cfg.Group, InstanceID: r.cfg.InstanceID, Sarama: r.cfg.saramaConfig(),
		SessionTimeout: r.cfg.SessionTimeout,
		Report:         func(err error) { r.observe(SentinelTrouble{Err: err}) },
	}
	s.call("Guard", func() { s.guard = r.cfg.Sentinel.Guard(member) })
}

// call runs a method of the sentinel, and reports a panic or Goexit as
// SentinelTrouble. The next successful Tell reports the recovery.
func (s *sentinelClient) call(method string, f func()) {
	err := enterCode(func() error { f(); return nil })
	if err != nil {
		s.runner.observe(SentinelTrouble{Err: fmt.Errorf("consumer: the sentinel's %s: %w", method, err)})
	} else if s.failed && method == "Tell" {
		s.runner.observe(SentinelTrouble{})
	}
	s.failed = err != nil
}

// update sends the member's new identity to the sentinel. It runs on the event
// loop.
func (s *sentinelClient) update(id loop.Identity) {
	if s.guard == nil {
		return
	}

	// Tell may block the event loop, so call it only after a change. While the
	// coordinator is unknown, its last address is the best guess.
	will := Will{
		MemberID: id.MemberID, Coordinator: cmp.Or(id.Coordinator, s.last.Coordinator),
		Peers: id.Peers, PeerKey: id.PeerKey,
	}
	if will.MemberID == s.last.MemberID && will.Coordinator == s.last.Coordinator &&
		will.PeerKey == s.last.PeerKey && slices.Equal(will.Peers, s.last.Peers) {
		return
	}

	// The sentinel may have to look up the coordinator, so list every known
	// broker.
	will.Brokers = slices.Clone(s.runner.cfg.Brokers)
	for _, addr := range s.runner.brokers.Brokers() {
		if !slices.Contains(will.Brokers, addr) {
			will.Brokers = append(will.Brokers, addr)
		}
	}

	s.last = will
	will.Peers = slices.Clone(will.Peers) // copied, because the member still uses the slice
	s.call("Tell", func() { s.guard.Tell(will) })
}

func (s *sentinelClient) end() {
	if s.guard != nil {
		s.call("Goodbye", s.guard.Goodbye)
	}
}

// Nudge lets the members of a group notify each other of a rebalance by UDP.
// Such a notification is called a nudge. A member sends nudges when it starts a
// rebalance or has left the group. If a member crashes, its [Sentinel] process
// sends the nudges. A member that receives a nudge sends its next heartbeat at
// once. Lost datagrams do no harm: a member that gets no nudge learns of the
// rebalance at its next regular heartbeat. The same applies to members that use
// other Kafka clients.
//
// The leader sends the members each other's addresses, and a key that changes
// in each generation. If more than 64 members listen for nudges, the leader
// sends neither. Anyone who may describe the group can read the addresses and
// the key. A nudge can only trigger an early heartbeat, at most five times a
// second.
type Nudge struct {
	// Listen is the host:port to listen on, such as 127.0.0.1:0 for members on
	// one machine. If Listen is empty, nudges are turned off. A static member
	// needs a fixed port, or each restart triggers a rebalance.
	Listen string
	// Advertise is the IP address and port at which others reach this member,
	// if they differ from Listen. Port 0 means the listening port.
	Advertise string
}

// validate checks Listen and Advertise.
func (n *Nudge) validate() error {
	if n.Listen == "" {
		if n.Advertise != "" {
			return errors.New("consumer: Nudge.Advertise needs Nudge.Listen")
		}
		return nil
	}

	host, _, err := net.SplitHostPort(n.Listen)
	if err != nil {
		return fmt.Errorf("consumer: Nudge.Listen: invalid address %q; use host:port, as in 127.0.0.1:0", n.Listen)
	}

	// Without Advertise, other members get the listening address, so it must
	// not be a wildcard.
	if n.Advertise == "" {
		if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
			return fmt.Errorf("consumer: Nudge.Listen: %q is every address of this machine; "+
				"set Nudge.Advertise to the one at which others reach it", n.Listen)
		}
		return nil
	}

	if _, err := netip.ParseAddrPort(n.Advertise); err != nil {
		return fmt.Errorf("consumer: Nudge.Advertise: %w; use an IP address and port, as in 10.0.0.7:9777", err)
	}
	return nil
}
