package metrics_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/metrics"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// This example calls a plugin once, and then scrapes the metrics.
func Example() {
	if filepath.Base(os.Args[0]) == "assignor-sticky" { // the example's executable also serves as the plugin
		plugin.Serve(sticky.Assignor{})
		return
	}

	catalog, remove, err := openCatalog() // calls plugin.Open on a temporary folder with one plugin
	if err != nil {
		log.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	if err := registry.Register(metrics.New(catalog)); err != nil {
		log.Fatal(err)
	}
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{}) // for http.Handle("/metrics", handler)

	assignor, err := catalog.Load("sticky")
	if err != nil {
		log.Fatal(err)
	}
	group := &strategy.Group{
		Name: "billing", Topics: []strategy.Topic{{Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "billing-1", Topics: []string{"orders"}, Generation: strategy.NoGeneration}},
	}
	if _, err := assignor.Assign(context.Background(), group); err != nil {
		log.Fatal(err)
	}

	page := httptest.NewRecorder()
	handler.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for lines := bufio.NewScanner(page.Body); lines.Scan(); {
		line := lines.Text()
		if strings.HasPrefix(line, "assignkit_plugin_") && !strings.Contains(line, "_duration_seconds_sum") {
			fmt.Println(line)
		}
	}

	if err := catalog.Close(); err != nil {
		log.Fatal(err)
	}
	remove()
	// Output:
	// assignkit_plugin_answers_total{plugin="sticky"} 1
	// assignkit_plugin_assign_duration_seconds_count{plugin="sticky"} 1
	// assignkit_plugin_backoff_seconds{plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="answer",plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="crash",plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="other",plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="refused",plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="start",plugin="sticky"} 0
	// assignkit_plugin_failures_total{cause="unresponsive",plugin="sticky"} 0
	// assignkit_plugin_info{plugin="sticky",version="0.0.0"} 1
	// assignkit_plugin_running{plugin="sticky"} 1
	// assignkit_plugin_starts_total{plugin="sticky"} 1
}

// openCatalog creates a temporary folder with a plugin named sticky, and opens
// a catalog for it. The returned function deletes the folder.
func openCatalog() (c *plugin.Catalog, remove func(), err error) {
	dir, err := os.MkdirTemp("", "plugins-")
	if err != nil {
		return nil, nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }

	self, err := os.Executable()
	if err != nil {
		return nil, remove, err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return nil, remove, err
	}
	path := filepath.Join(dir, "assignor-sticky")
	cfg := plugin.Config{
		Lock: filepath.Join(dir, plugin.DefaultLock), Logger: slog.New(slog.DiscardHandler),
		StartTimeout: time.Minute, CallTimeout: time.Minute,
	}
	if err := os.WriteFile(path, program, 0o700); err != nil {
		return nil, remove, err
	}

	locked, err := plugin.Describe(context.Background(), cfg, path)
	if err != nil {
		return nil, remove, err
	}
	lock := &plugin.Lock{}
	lock.Add(locked)
	err = lock.Write(cfg.Lock)
	c, openErr := plugin.Open(cfg)
	return c, remove, errors.Join(err, openErr)
}
