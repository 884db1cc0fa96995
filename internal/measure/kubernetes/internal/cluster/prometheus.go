package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
)

const prometheusSettings = `global: {scrape_interval: %s, evaluation_interval: %[1]s}
rule_files: [%q]
scrape_configs:
  - job_name: pods
    http_sd_configs: [{url: %q, refresh_interval: 2s, tls_config: {ca_file: %q}}]
`

// ScrapeInterval is that of the Prometheus which HPAs use.
const ScrapeInterval = 15 * time.Second

// startMetrics starts the adapter, and a Prometheus each for HPAs and for alerts.
func (c *Cluster) startMetrics(ctx context.Context) error {
	adapter, err := c.startAdapter(ctx)
	if err != nil {
		return err
	}
	c.prometheus, err = c.startPrometheus(ctx, "prometheus", adapter, ScrapeInterval, "")
	if err != nil {
		return err
	}
	c.alerting, err = c.startPrometheus(ctx, "alerts", adapter, c.options.AlertScrapes, c.options.Alerts)
	return err
}

// startPrometheus returns the server's URL.
func (c *Cluster) startPrometheus(
	ctx context.Context, name, adapter string, interval time.Duration, rules string,
) (string, error) {
	address, err := local.FreeAddress()
	if err != nil {
		return "", err
	}
	rulesFile := name + ".rules.yml"
	settings := fmt.Sprintf(prometheusSettings, interval, rulesFile, "https://"+adapter+targetsPath, certificateFile)
	err = errors.Join(c.writeFile(name+".yml", settings), c.writeFile(rulesFile, rules))
	if err != nil {
		return "", err
	}
	return "http://" + address, c.startServerAs(ctx, name, "prometheus",
		"--config.file="+name+".yml", "--storage.tsdb.path="+name, "--web.listen-address="+address)
}

// A sample is one series of a query's result.
type sample struct {
	Metric map[string]string
	Value  [2]any // a time and a number as text
}

func (c *Cluster) query(ctx context.Context, server, query string) ([]sample, error) {
	var response struct{ Data struct{ Result []sample } }
	err := c.GetURL(ctx, server+"/api/v1/query?query="+url.QueryEscape(query), &response)
	return response.Data.Result, err
}

// FiredAlerts returns the names of the alerts that have fired for a group, sorted.
// It fails if Prometheus has never scraped the group, which would look healthy.
func (c *Cluster) FiredAlerts(ctx context.Context, group string) ([]string, error) {
	const scraped = `max_over_time(group:assignkit_consumer_position:count{group=%q}[1d])`
	const fired = `max by (alertname) (max_over_time(ALERTS{alertstate="firing", group=%q}[1d]))`
	series, err := c.query(ctx, c.alerting, fmt.Sprintf(scraped, group))
	if err != nil || len(series) == 0 {
		return nil, cmp.Or(err, errors.New("the alerts' rules have never seen the group"))
	}
	series, err = c.query(ctx, c.alerting, fmt.Sprintf(fired, group))
	var names []string
	for _, s := range series {
		names = append(names, s.Metric["alertname"])
	}
	slices.Sort(names)
	return names, err
}

// Query returns the one value of a Prometheus query. An empty result is an
// error, as with KEDA's setting ignoreNullValues: "false".
func (c *Cluster) Query(ctx context.Context, query string) (float64, error) {
	series, err := c.query(ctx, c.prometheus, query)
	if err != nil {
		return 0, err
	}
	switch len(series) {
	case 0:
		return 0, errors.New("the query's result is empty")
	case 1:
		return strconv.ParseFloat(fmt.Sprint(series[0].Value[1]), 64)
	default:
		return 0, fmt.Errorf("the query's result has %d series; it needs one", len(series))
	}
}
