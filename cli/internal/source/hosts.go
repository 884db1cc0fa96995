package source

import (
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/membername"
)

// hostAddress returns the address in a host as brokers print it, such as /10.0.0.1
// or NAME/10.0.0.1. Some add the port, and Java does not shorten IPv6 addresses.
func hostAddress(host string) string {
	host = host[strings.LastIndexByte(host, '/')+1:]
	if withPort, err := netip.ParseAddrPort(host); err == nil {
		return withPort.Addr().String()
	}
	if address, err := netip.ParseAddr(host); err == nil {
		return address.String()
	}
	return host
}

// onHosts returns the members whose host matches a pattern. It returns none if the
// pattern matches a member's ID, which takes precedence.
func (origin *Origin) onHosts(pattern string, members []membername.Member) (ids []string) {
	matches := func(pattern, name string) bool {
		matched, _ := path.Match(pattern, name) // the simulation reports a malformed pattern
		return matched || pattern == name
	}
	if slices.ContainsFunc(members, func(m membername.Member) bool { return matches(pattern, m.ID) }) {
		return nil
	}

	for _, m := range members {
		if host := origin.Hosts[m.ID]; host != "" && matches(hostAddress(pattern), host) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
