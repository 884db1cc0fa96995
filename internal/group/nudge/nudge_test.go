package nudge_test

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/nudge"
)

// A nudge is delivered with its key. Other datagrams are ignored.
func TestNudge(t *testing.T) {
	heard := make(chan nudge.Key, 100)
	l, err := nudge.Listen("127.0.0.1:0", func(k nudge.Key) { heard <- k })
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial("udp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	key := nudge.Key{1, 2, 3, 4, 5, 6, 7, 8}
	for _, text := range []string{"x", "akitndg1", "akitndg1short", "akitndg112345678too long", "otherhed12345678", string(make([]byte, 9000))} {
		if _, err := c.Write([]byte(text)); err != nil {
			t.Error(err)
		}
	}
	deadline := time.After(30 * time.Second)
	for { // resend, as even loopback may drop a datagram
		nudge.Send([]netip.AddrPort{{}, netip.MustParseAddrPort("224.0.0.1:1"), l.Addr()}, key)
		select {
		case k := <-heard:
			if k != key {
				t.Errorf("heard %v", k)
			}
		case <-time.After(50 * time.Millisecond):
			continue
		case <-deadline:
			t.Fatal("nothing arrives")
		}
		break
	}
	l.Close()
	for len(heard) > 0 {
		if k := <-heard; k != key {
			t.Errorf("heard %v", k)
		}
	}
}

func TestListenFails(t *testing.T) {
	for _, addr := range []string{"", "nowhere", "127.0.0.1:x", "192.0.2.1:1"} {
		if l, err := nudge.Listen(addr, func(nudge.Key) {}); err == nil && addr != "" {
			t.Errorf("listens at %q", addr)
			l.Close()
		} else if err == nil {
			l.Close()
		}
	}
}

func TestValid(t *testing.T) {
	for addr, want := range map[string]bool{
		"127.0.0.1:1": true, "10.0.0.1:9": true, "[::1]:9": true, "[2001:db8::1]:9": true, "[::ffff:10.0.0.1]:9": true,
		"127.0.0.1:0": false, "0.0.0.0:1": false, "255.255.255.255:1": false, "224.0.0.1:1": false, "[ff02::1]:1": false, "[fe80::1%1]:1": false,
		"[::ffff:255.255.255.255]:1": false, "[::ffff:224.0.0.1]:1": false,
	} {
		if got := nudge.Valid(netip.MustParseAddrPort(addr)); got != want {
			t.Errorf("%s: %v", addr, got)
		}
	}
	if nudge.Valid(netip.AddrPort{}) {
		t.Error("the zero address")
	}
}

func TestSame(t *testing.T) {
	a, b := nudge.Key{1}, nudge.Key{2}
	if !nudge.Same(a, a) || nudge.Same(a, b) || nudge.Same(nudge.Key{}, nudge.Key{}) {
		t.Error("keys are not compared")
	}
}
