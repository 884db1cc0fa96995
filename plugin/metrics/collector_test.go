package metrics_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/metrics"
)

// One plugin is unused, and the other has had every kind of failure.
func TestCollectorExportsStats(t *testing.T) {
	now := time.Unix(1000, 0)
	shown := metrics.Shown{Now: now, Stats: []plugin.Stats{
		{Plugin: "new"},
		{
			Plugin: "old", Version: "1.2.3", Running: true, Starts: 2, Answers: 3, Failures: 21,
			Causes:          plugin.Causes{Refused: 1, Start: 2, Crash: 3, Unresponsive: 4, Answer: 5, Other: 6},
			LastFailureTime: now.Add(-500 * time.Millisecond), Retry: now.Add(1500 * time.Millisecond),
			Assigns: 7, AssignTime: 2500 * time.Millisecond,
		},
	}}
	wantSeries := []string{
		`backoff_seconds{plugin="new"} 0`,
		`backoff_seconds{plugin="old"} 1.5`,
		`last_failure_timestamp_seconds{plugin="old"} 999.5`,
		`info{plugin="old",version="1.2.3"} 1`,
		`running{plugin="new"} 0`,
		`running{plugin="old"} 1`,
		`starts_total{plugin="old"} 2`,
		`answers_total{plugin="old"} 3`,
		`failures_total{cause="refused",plugin="old"} 1`,
		`failures_total{cause="start",plugin="old"} 2`,
		`failures_total{cause="crash",plugin="old"} 3`,
		`failures_total{cause="unresponsive",plugin="old"} 4`,
		`failures_total{cause="answer",plugin="old"} 5`,
		`failures_total{cause="other",plugin="old"} 6`,
		`failures_total{cause="other",plugin="new"} 0`,
		`assign_duration_seconds_sum{plugin="old"} 2.5`,
		`assign_duration_seconds_count{plugin="old"} 7`,
	}

	page := read(t, shown)

	for _, series := range wantSeries {
		if line := "assignkit_plugin_" + series + "\n"; !strings.Contains(page, line) {
			t.Errorf("the page is\n%s\nwant the line %s", page, line)
		}
	}
	for _, unknown := range []string{`last_failure_timestamp_seconds{plugin="new"}`, `info{plugin="new"`} {
		if strings.Contains(page, unknown) {
			t.Errorf("the page is\n%s\nwant no %s", page, unknown)
		}
	}

	problems, err := testutil.CollectAndLint(shown)
	if err != nil || len(problems) > 0 {
		t.Errorf("CollectAndLint = %v, %v, want no problems", problems, err)
	}
}

// read scrapes a collector's metrics as Prometheus does.
func read(t *testing.T, c prometheus.Collector) string {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	if err := registry.Register(c); err != nil {
		t.Fatal(err)
	}

	page := httptest.NewRecorder()
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	handler.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return page.Body.String()
}

func TestSeriesExistWhilePluginIsLoaded(t *testing.T) {
	catalog, remove, err := openCatalog()
	if err != nil {
		t.Fatal(err)
	}
	defer remove()
	defer catalog.Close()

	m := metrics.New(catalog)
	if n := testutil.CollectAndCount(m); n != 0 {
		t.Errorf("%d series before Load, want 0", n)
	}

	assignor, err := catalog.Load("sticky")
	if err != nil {
		t.Fatal(err)
	}
	if n := testutil.CollectAndCount(m, "assignkit_plugin_running"); n != 1 {
		t.Errorf("%d series of assignkit_plugin_running after Load, want 1", n)
	}

	if err := assignor.Close(); err != nil {
		t.Fatal(err)
	}
	if n := testutil.CollectAndCount(m); n != 0 {
		t.Errorf("%d series after Close, want 0", n)
	}
}

// docs/reference/metrics.md must list exactly the exported metrics.
func TestReferenceListsEveryMetric(t *testing.T) {
	text, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(text), "\n## Plugins\n")
	if !found {
		t.Fatal("the reference has no section on plugins, want \"## Plugins\"")
	}
	var listed []string
	row := regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\| [`a-z, -]+ \\| (?:counter|gauge|summary) \\|")
	for _, line := range row.FindAllStringSubmatch(section, -1) {
		listed = append(listed, line[1])
	}

	var described []string
	descs := make(chan *prometheus.Desc, 100)
	metrics.New(nil).Describe(descs)
	close(descs)
	name := regexp.MustCompile(`fqName: "assignkit_plugin_([a-z_]+)"`)
	for d := range descs {
		described = append(described, name.FindStringSubmatch(d.String())[1])
	}

	slices.Sort(listed)
	slices.Sort(described)
	if !slices.Equal(listed, described) {
		t.Errorf("the reference lists\n%q\nwant\n%q", listed, described)
	}
}
