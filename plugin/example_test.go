//go:build unix

package plugin_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A plugin's main function needs only this call.
func ExampleServe() {
	plugin.Serve(sticky.Assignor{})
}

// An application adds a plugin to a lock file, loads the plugin and calls it.
// The example runs its own executable as the plugin, so that it needs no second
// program.
func Example() {
	if filepath.Base(os.Args[0]) == "assignor-sticky" {
		plugin.Serve(sticky.Assignor{})
		return
	}

	dir, err := os.MkdirTemp("", "plugins")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	cfg := plugin.Config{
		Lock:         filepath.Join(dir, plugin.DefaultLock),
		StartTimeout: time.Minute, CallTimeout: time.Minute,
	}
	if err := installSelf(cfg, filepath.Join(dir, "assignor-sticky")); err != nil {
		panic(err)
	}

	catalog, err := plugin.Open(cfg)
	if err != nil {
		panic(err)
	}
	defer catalog.Close()
	// The result is a strategy.Assignor, which can be used in consumer.Config.
	assignor, err := catalog.Load("sticky")
	if err != nil {
		panic(err)
	}

	answer, err := assignor.Assign(context.Background(), &strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 4}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"orders"}}, {ID: "b", Topics: []string{"orders"}}},
	})
	if err != nil {
		panic(err)
	}
	fmt.Println(strategy.Count(answer.Members["a"]), strategy.Count(answer.Members["b"]))
	// Output: 2 2
}

// installSelf copies this executable to path and adds it to the lock file, like
// "assignctl plugin lock".
func installSelf(cfg plugin.Config, path string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return err
	}

	if err := os.WriteFile(path, program, 0o700); err != nil {
		return err
	}
	locked, err := plugin.Describe(context.Background(), cfg, path)
	if err != nil {
		return err
	}

	var lock plugin.Lock
	lock.Add(locked)
	return lock.Write(cfg.Lock)
}
