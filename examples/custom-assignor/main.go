// Command custom-assignor is assignctl with an extra assignor named "pinned",
// which keeps each topic on one member. pinned.go registers the assignor so
// that it can be simulated and compared. member.go passes it to a consumer:
//
//	go run . simulate scenario.yaml
//	go run . member
package main

import (
	"context"
	"log"
	"os"

	"github.com/assignkit/assignkit/cli"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

func main() {
	ctx := context.Background()
	if len(os.Args) > 1 && os.Args[1] == "member" {
		if err := member(ctx, os.Args[2:], os.Stdout); err != nil {
			log.Fatal(err)
		}
		return
	}
	os.Exit(cli.Main(ctx, os.Args[1:], cli.OS()))
}
