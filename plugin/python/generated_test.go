//go:build python

package python_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// The generated Python and Go code must describe the same protocol.
func TestGeneratedCodeMatchesGo(t *testing.T) {
	pythontest.Use(t)
	const printDescriptor = "from assignkit_plugin import assignor_pb2 as pb; print(pb.DESCRIPTOR.serialized_pb.hex())"
	text := pythontest.Run(t, ".", "-c", printDescriptor)
	data, err := hex.DecodeString(strings.TrimSpace(text))
	if err != nil {
		t.Fatal(err)
	}
	var got descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(data, &got); err != nil {
		t.Fatal(err)
	}

	want := protodesc.ToFileDescriptorProto(pluginproto.File_assignkit_plugin_v1_assignor_proto)
	want.Name = got.Name
	for _, d := range []*descriptorpb.FileDescriptorProto{&got, want} {
		clearJSONNames(d.MessageType)
	}

	if !proto.Equal(&got, want) {
		t.Errorf("Python's descriptor is\n%s\nwant Go's; run go generate ./plugin/python", &got)
	}
}

// clearJSONNames removes derived JSON names, which some generators omit.
func clearJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, f := range m.Field {
			f.JsonName = nil
		}
		clearJSONNames(m.NestedType)
	}
}
