package process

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
func parseHandshake(line string) (before string, printed handshakeLine, ok bool) {
	match := handshakePattern().FindStringSubmatchIndex(line)
	if match == nil {
		return "", handshakeLine{}, false
	}

	// Group n of the pattern spans match[2n] to match[2n+1]. Without a protocol
	// field, go-plugin assumes net/rpc.
	printed = handshakeLine{network: line[match[4]:match[5]], address: line[match[6]:match[7]], protocol: "netrpc"}
	if match[8] >= 0 {
		printed.protocol = line[match[8]:match[9]]
	}
	printed.version, _ = strconv.Atoi(line[match[2]:match[3]]) // cannot fail: the pattern allows at most nine digits
	return line[:match[0]], printed, true
}
