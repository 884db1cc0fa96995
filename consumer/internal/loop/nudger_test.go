package loop

import (
	"net/netip"
	"testing"

	"github.com/assignkit/assignkit/internal/group/nudge"
	"github.com/assignkit/assignkit/internal/group/protocol"
)

// A nudge that arrives before its key does counts once the key is known; a stranger's never does.
func TestNudgeBeforeItsKey(t *testing.T) {
	key := nudge.Key{1}
	told := protocol.UserData{Peers: &protocol.Peers{Key: key, Addrs: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}}}
	data, err := told.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, early := range []nudge.Key{key, {2}, {}} {
		var n Nudger
		if n.accepts(early) {
			t.Errorf("key %x is accepted before any is known", early)
		}
		if nudged := n.learn(data); nudged != (early == key) {
			t.Errorf("key %x: nudged is %t", early, nudged)
		}
	}
}
