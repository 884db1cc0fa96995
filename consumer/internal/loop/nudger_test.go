package loop

import (
	"net/netip"
	"testing"

	"github.com/assignkit/assignkit/internal/group/nudge"
	"github.com/assignkit/assignkit/internal/group/protocol"
)

// A rebalance notification may arrive before the member has received the shared
// key. It takes effect once the key arrives. A notification with any other key
// is ignored.
func TestNudgeBeforeItsKey(t *testing.T) {
	key := nudge.Key{1}
	told := protocol.UserData{Peers: &protocol.Peers{Key: key,
		Addrs: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}}}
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
		if accepted := n.accepts(early); accepted != (early == key) {
			t.Errorf("key %x: accepted is %t once the key is known", early, accepted)
		}
	}
}
