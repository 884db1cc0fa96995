package wire

import (
	"context"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/assignkit/assignkit/internal/pluginfile"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// Handshake lets a plugin detect that an application started it. The cookie
// value is not a secret.
var Handshake = goplugin.HandshakeConfig{
	ProtocolVersion:  pluginfile.ProtocolVersion,
	MagicCookieKey:   pluginfile.CookieVariable,
	MagicCookieValue: "b0a1d1c5f8714e0e9d2d5c3f6f0e4a77",
}

// PluginName is the name under which go-plugin registers the assignor service.
const PluginName = "assignor"

// Messages within this size range are compressed. Larger ones are not, because
// incompressible data could grow past the limit.
const (
	CompressAbove = 4 << 20
	compressUpTo  = MaxMessage - 1<<20
)

// Compresses reports whether a message of this size is compressed.
func Compresses(size int) bool { return size > CompressAbove && size <= compressUpTo }

// Window is the HTTP/2 flow control window, in bytes. A larger one buffers
// more, and lets a large message pass with fewer waits for the receiver.
const Window = 8 << 20

// DecidedTrailer carries [strategy.PartialError.Decided] beside the status of a
// failed Assign. An application that does not know it sees only the failure.
const DecidedTrailer = "assignkit-decided-bin"

// A Client calls a plugin's services.
type Client struct {
	pluginproto.AssignorServiceClient
	pluginproto.PolicyServiceClient
}

// NewClient returns the client of a connection.
func NewClient(c grpc.ClientConnInterface) Client {
	return Client{pluginproto.NewAssignorServiceClient(c), pluginproto.NewPolicyServiceClient(c)}
}

// Plugin is go-plugin's adapter as an application needs it. A server embeds it,
// and replaces GRPCServer.
type Plugin struct {
	goplugin.NetRPCUnsupportedPlugin
}

// GRPCServer serves nothing.
func (Plugin) GRPCServer(*goplugin.GRPCBroker, *grpc.Server) error { return nil }

// GRPCClient returns a [Client].
func (Plugin) GRPCClient(_ context.Context, _ *goplugin.GRPCBroker, c *grpc.ClientConn) (any, error) {
	return NewClient(c), nil
}

// PluginSets offers an adapter under the protocol's version and [PluginName].
func PluginSets(adapter goplugin.Plugin) map[int]goplugin.PluginSet {
	return map[int]goplugin.PluginSet{pluginfile.ProtocolVersion: {PluginName: adapter}}
}
