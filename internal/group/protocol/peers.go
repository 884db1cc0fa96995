package protocol

import (
	"encoding/binary"
	"net/netip"

	"github.com/assignkit/assignkit/internal/group/nudge"
)

// MaxPeers limits the addresses in [Peers]. Larger groups get no peer list.
const MaxPeers = 64

// Peers holds the addresses at which members notify each other of a rebalance,
// and the group's key for those notifications.
type Peers struct {
	Key   nudge.Key
	Addrs []netip.AddrPort
}

// addrSize returns the encoded size of an address: a length byte, the IP
// address and the port. It returns 0 for the zero address.
func addrSize(a netip.AddrPort) int {
	switch {
	case !a.IsValid():
		return 0
	case a.Addr().Unmap().Is4():
		return 1 + 4 + 2
	}
	return 1 + 16 + 2
}

func (p *Peers) size() int {
	size := len(p.Key)
	for _, a := range p.Addrs {
		size += addrSize(a)
	}
	return size
}

func appendAddr(b []byte, a netip.AddrPort) []byte {
	if !a.IsValid() {
		return b
	}
	raw := a.Addr().Unmap().AsSlice()
	b = append(append(b, byte(len(raw))), raw...)
	return binary.BigEndian.AppendUint16(b, a.Port())
}

func (p *Peers) append(b []byte) []byte {
	b = append(b, p.Key[:]...)
	for _, a := range p.Addrs {
		b = appendAddr(b, a)
	}
	return b
}

// addr reads a member's notification address. It rejects addresses that a
// member cannot listen on, such as multicast addresses.
func (r *reader) addr(field string) netip.AddrPort {
	at := r.at
	n := int(r.int8(field))
	if r.err != nil {
		return netip.AddrPort{}
	}
	if n != 4 && n != 16 || r.left() < n+2 {
		r.fail(field, at, ErrLength)
		return netip.AddrPort{}
	}

	ip, _ := netip.AddrFromSlice(r.data[r.at : r.at+n])
	r.at += n
	a := netip.AddrPortFrom(ip, uint16(r.int16(field)))
	if !nudge.Valid(a) {
		r.fail(field, at, ErrLimit)
	}
	return a
}

// peers decodes a [Peers] from all the remaining data.
func (r *reader) peers() *Peers {
	p := &Peers{}
	if r.left() < len(p.Key) {
		r.fail("peers", r.at, ErrLength)
		return nil
	}

	r.at += copy(p.Key[:], r.data[r.at:])
	for r.left() > 0 && r.err == nil {
		if len(p.Addrs) == MaxPeers {
			r.fail("peers", r.at, ErrLimit)
			return nil
		}
		p.Addrs = append(p.Addrs, r.addr("peers"))
	}
	return p
}
