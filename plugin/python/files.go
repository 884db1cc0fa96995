// Package python embeds the files that a Python assignor plugin needs: the
// assignkit_plugin package, which serves an assignor, and its pip requirements.
// "assignctl plugin init --language python" copies both into a project. An
// application runs a Python plugin like any other; see package plugin.
package python

import "embed"

// Files has assignkit_plugin/*.py and requirements.txt.
//
//go:embed assignkit_plugin/*.py requirements.txt
var Files embed.FS

// grpcio-tools is needed only to generate code, so requirements.txt omits it.
//
//go:generate pip install --quiet grpcio-tools==1.86.1
//go:generate python3 -m grpc_tools.protoc -I ../proto/assignkit/plugin/v1 --python_out assignkit_plugin assignor.proto
