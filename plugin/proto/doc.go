// Package pluginproto is the gRPC protocol between applications and assignor
// plugins. It is generated from assignkit/plugin/v1/assignor.proto, which
// documents the protocol. Use it to implement your own application or plugin
// runtime. Most Go programs need only package plugin, which implements both
// sides.
//
// The file v1.binpb holds the released protocol, with which later versions must
// stay compatible. The script named check verifies the definition against that
// file and the generated code.
//
// # Handshake
//
// The handshake is that of hashicorp/go-plugin, but you do not need go-plugin's
// own gRPC services. A plugin must:
//
//  1. Check that the environment has
//     ASSIGNKIT_PLUGIN=b0a1d1c5f8714e0e9d2d5c3f6f0e4a77. If not, print that it
//     is a plugin and exit with 1.
//  2. Generate a P-256 key and a certificate for localhost.
//  3. Serve gRPC over TLS on a Unix socket in $PLUGIN_UNIX_SOCKET_DIR. Require
//     the client certificate given in $PLUGIN_CLIENT_CERT (PEM). Accept gzip
//     compression and messages of up to 64 MiB.
//  4. Print 1|1|unix|PATH|grpc|CERTIFICATE as one line on standard output, and
//     flush it. CERTIFICATE is the DER certificate in unpadded base64. The
//     second number is the protocol version; $PLUGIN_PROTOCOL_VERSIONS lists
//     those that the application supports. The application logs all other
//     output.
//  5. Respond to Describe within the start timeout (5 s by default), and handle
//     concurrent calls within their deadlines.
//  6. Exit when standard input closes.
//  7. Log to standard error. The application parses JSON lines with @level
//     and @message as structured records.
//
// It must also ignore SIGTERM, and return INVALID_ARGUMENT for a malformed
// request. The version that Describe returns is 1 to 64 printable ASCII
// characters without spaces. PolicyService, which has the constraints, is
// optional.
//
// # Message encoding
//
// In this request, topic a has two partitions and topic b has one. Member x
// owns all three, and y has just joined:
//
//	topics: ["a", "b"]
//	partition_counts: [2, 1]
//	owners: [1, 1, 1]
//	subscriptions: [{topics: [0, 1]}]
//	members: [{id: "x", generation: 4}, {id: "y", generation: -1}]
//
// An eager assignor might return owners: [1, 2, 1]. A cooperative one withholds
// a-1 for a round, because x still owns it:
//
//	owners: [1, 0, 1]
//	unassigned: {partitions: [1], reasons: [REASON_WITHHELD], for_members: [2]}
//
// owners and for_members store a member's index plus 1, with 0 for none. A
// sticky assignor should start from the request's owners, and then add the
// valid claims from Member.owned.
package pluginproto

//go:generate buf generate
