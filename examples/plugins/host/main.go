// Command host is a consumer that assigns partitions with a plugin, and falls
// back to sticky if the plugin fails (member.go). It runs the plugin recorded
// in its lock file. To upgrade the plugin, replace it, update the lock file and
// send SIGHUP.
//
//	go run ./examples/plugins/host --lock bin/assignors.lock --plugin labels
//	go run ./examples/plugins/host --lock bin/assignors.lock --plugin labels --label tier=gold --brokers localhost:9092
package main

import (
	"context"
	"flag"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/plugin"
)

func main() {
	if err := host(context.Background(), os.Args[1:], os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// host runs the consumer. Without brokers, it runs two members on an in-process
// cluster.
func host(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("host", flag.ContinueOnError)
	lock := flags.String("lock", plugin.DefaultLock, "path of the lock file; plugins are in the same directory")
	name := flags.String("plugin", "labels", "name of the plugin")
	brokers := flags.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	topics := flags.String("topics", "gold.orders,orders", "comma-separated topics")
	label := flags.String("label", "", "label of this member, such as tier=gold")
	if err := flags.Parse(args); err != nil {
		return err
	}
	catalog, err := plugin.Open(plugin.Config{Lock: *lock})
	if err != nil {
		return err
	}
	defer catalog.Close() //nolint:errcheck // a failure leaves only a private copy of the plugin behind
	defer reloadOnHangup(ctx, catalog)()
	list := strings.Split(*topics, ",")
	if *brokers == "" {
		return showMembers(ctx, catalog, *name, list, out)
	}
	cfg := consumer.Config{Brokers: strings.Split(*brokers, ","), Group: "plugins", Topics: list, Labels: labels(*label)}
	m, err := newMember(catalog, *name, "member", cfg, log.New(out, "", 0))
	if err != nil {
		return err
	}
	return m.run(m.CloseOn(signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)))
}

// reloadOnHangup reloads the lock file on SIGHUP, until stop is called.
func reloadOnHangup(ctx context.Context, catalog *plugin.Catalog) (stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			if err := catalog.Reload(ctx); err != nil {
				log.Print(err) // the current plugin stays in use
			}
		}
	}()
	return func() {
		signal.Stop(hangups)
		close(hangups)
	}
}

// labels parses a name=value label from the command line.
func labels(text string) map[string]string {
	name, value, found := strings.Cut(text, "=")
	if !found {
		return nil
	}
	return map[string]string{name: value}
}
