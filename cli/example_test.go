package cli_test

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/assignkit/assignkit/cli"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

// This example runs a command with custom input and output streams. A real main
// function passes os.Args[1:] and cli.OS(), and exits with the returned code.
func ExampleMain() {
	group := `{"topics": {"orders": 3}, "members": [{"id": "a", "topics": ["orders"]}, {"id": "b", "topics": ["orders"]}]}`
	streams := cli.Streams{In: strings.NewReader(group), Out: os.Stdout, Err: os.Stderr}
	code := cli.Main(context.Background(), []string{"assign", "--strategy", "roundrobin"}, streams)
	fmt.Println("exit code", code)
	// Output:
	// {"assignment":{"a":{"orders":[0,2]},"b":{"orders":[1]}},"unassigned":{}}
	// exit code 0
}
