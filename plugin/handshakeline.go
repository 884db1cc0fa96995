package plugin

import (
	"strconv"

	"github.com/assignkit/assignkit/internal/lazy"
)

// A handshakeLine is the parsed form of the line that a plugin prints at
// startup. go-plugin defines its fields: core version, version, network,
// address, protocol and certificate.
type handshakeLine struct {
	version  int
	network  string
	address  string
	protocol string // only "grpc" is supported
}

var handshakePattern = lazy.Regexp(`1\|(\d{1,9})\|(unix|tcp)\|([^|]*)(?:\|([a-z]+)(?:\|.*)?)?$`)

// parseHandshake splits a line into the handshake at its end and any earlier
// output that lacked a newline.
func parseHandshake(line string) (before string, shake handshakeLine, ok bool) {
	m := handshakePattern().FindStringSubmatchIndex(line)
	if m == nil {
		return "", handshakeLine{}, false
	}
	shake = handshakeLine{network: line[m[4]:m[5]], address: line[m[6]:m[7]], protocol: "netrpc"}
	if m[8] >= 0 {
		shake.protocol = line[m[8]:m[9]]
	}
	shake.version, _ = strconv.Atoi(line[m[2]:m[3]]) // cannot fail: the pattern allows at most nine digits
	return line[:m[0]], shake, true
}
