// Package pluginproto is the gRPC protocol between hosts and assignor plugins.
// It is generated from assignkit/plugin/v1/assignor.proto, which documents the
// protocol. Use it to implement your own host or plugin runtime. Most Go
// programs need only package plugin, which implements both sides.
//
// The file v1.binpb holds the released protocol, with which later versions must
// stay compatible. The script named check verifies the definition against that
// file and the generated code.
package pluginproto

//go:generate buf generate
