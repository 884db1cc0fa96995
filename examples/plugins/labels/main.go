// Command labels is an assignor plugin: a separate program that the consumer
// starts. The executable's name must be "assignor-" followed by the plugin's
// name:
//
//	go build -o bin/assignor-labels ./examples/plugins/labels
package main

import (
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// version is set at build time: -ldflags "-X main.version=1.2.0".
var version = "1.0.0"

func main() {
	plugin.Serve(strategy.Cooperative(labels{})) // partitions that do not move are never interrupted
}
