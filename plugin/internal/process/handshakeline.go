package process

import (
	"strconv"

	"github.com/assignkit/assignkit/internal/lazy"
)

// handshakePattern matches the line that a plugin prints at startup. go-plugin
// defines its fields: core version, version, network, address, protocol and
// certificate.
var handshakePattern = lazy.Regexp(`1\|(\d{1,9})\|(?:unix|tcp)\|[^|]*(?:\|[a-z]+(?:\|.*)?)?$`)

// parseHandshake returns the plugin protocol version of the handshake at the
// end of a line, and any earlier output that lacked a newline.
func parseHandshake(line string) (before string, version int, ok bool) {
	match := handshakePattern().FindStringSubmatchIndex(line)
	if match == nil {
		return "", 0, false
	}

	version, _ = strconv.Atoi(line[match[2]:match[3]]) // cannot fail: the pattern allows at most nine digits
	return line[:match[0]], version, true
}
