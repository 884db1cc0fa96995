package plugin

import (
	"context"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// ProtocolVersion is the version of the host-plugin protocol that this package
// implements.
const ProtocolVersion = 1

// handshake lets a plugin detect that a host started it. The cookie value is
// not a secret.
var handshake = goplugin.HandshakeConfig{
	ProtocolVersion:  ProtocolVersion,
	MagicCookieKey:   "ASSIGNKIT_PLUGIN",
	MagicCookieValue: "b0a1d1c5f8714e0e9d2d5c3f6f0e4a77",
}

// pluginName is the name under which go-plugin registers the assignor service.
const pluginName = "assignor"

// grpcPlugin adapts an assignor to go-plugin. On the host side it has no
// assignor.
type grpcPlugin struct {
	goplugin.NetRPCUnsupportedPlugin
	served strategy.Assignor
	began  func() // called before the plugin's first response
}

var _ goplugin.GRPCPlugin = (*grpcPlugin)(nil)

func (p *grpcPlugin) GRPCServer(_ *goplugin.GRPCBroker, s *grpc.Server) error {
	pluginproto.RegisterAssignorServiceServer(s, newService(p.served, p.began))
	pluginproto.RegisterPolicyServiceServer(s, policyService{assignor: p.served})
	return nil
}

func (p *grpcPlugin) GRPCClient(_ context.Context, _ *goplugin.GRPCBroker, c *grpc.ClientConn) (any, error) {
	return newClient(c), nil
}

func pluginSets(p *grpcPlugin) map[int]goplugin.PluginSet {
	return map[int]goplugin.PluginSet{ProtocolVersion: {pluginName: p}}
}

// A client calls a plugin's services.
type client struct {
	pluginproto.AssignorServiceClient
	pluginproto.PolicyServiceClient
}

func newClient(c grpc.ClientConnInterface) client {
	return client{pluginproto.NewAssignorServiceClient(c), pluginproto.NewPolicyServiceClient(c)}
}
