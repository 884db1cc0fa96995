package main

import (
	"context"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// lines is a writer that sends each line of the service's output to a channel.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- strings.TrimSpace(string(line))
	return len(line), nil
}

// expectOrders waits until the service has printed the outcome of every sample
// order.
func (l lines) expectOrders(t *testing.T) {
	t.Helper()
	want := []string{
		"billed apple from orders", "billed flaky from orders-retry", "billed pear from orders",
		`moved "" to orders-dead`, `moved "broken" to orders-dead`,
		`moved "broken" to orders-retry`, `moved "flaky" to orders-retry`,
	}
	var got []string
	for len(got) < len(want) {
		select {
		case line := <-l:
			got = append(got, line)
		case <-time.After(embeddedtest.Patience):
			t.Fatalf("the service printed only %q", got)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the service printed %q", got)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func get(url string) (body string, ok bool) {
	response, err := http.Get(url)
	if err != nil {
		return "", false
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err == nil && response.StatusCode == http.StatusOK
}

func TestService(t *testing.T) {
	const delay = time.Second / 2
	brokers, stop := embeddedCluster()
	defer stop()
	listener := embeddedtest.Listen(t)
	out := make(lines, 100)
	result := make(chan error, 1)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	go func() { result <- serve(ctx, brokers, listener, delay, out) }()

	out.expectOrders(t)

	for path, text := range map[string]string{
		"/livez": "ok", "/readyz": "ok", "/status": `"rebalances":[{`, "/metrics": "rebalances_total{",
	} {
		embeddedtest.Eventually(t, path+" with "+text, func() bool {
			body, ok := get("http://" + listener.Addr().String() + path)
			return ok && strings.Contains(body, text)
		})
	}
	interrupt()
	if err := <-result; err != nil || len(out) > 0 {
		t.Errorf("serve returned %v after %d more lines", err, len(out))
	}

	retried, dead := lastRecord(t, brokers, retryTopic), lastRecord(t, brokers, deadTopic)
	if waited := dead.Timestamp().Sub(retried.Timestamp()); waited < delay {
		t.Errorf("the order waited for %v in the retry topic, want %v", waited, delay)
	}
	if h := dead.Headers(); len(h) != 10 || string(h[0].Value) != ordersTopic || string(h[2].Value) != "3" ||
		string(h[9].Value) != "payment declined" {
		t.Errorf("the dead letter has the headers %v", h)
	}
}

func TestRecipeWithOtherDeliveries(t *testing.T) {
	for _, delivery := range []string{"workers", "deferred", "batches"} {
		t.Run(delivery, func(t *testing.T) {
			t.Parallel()
			brokers, stop := embeddedCluster()
			defer stop()
			out := make(lines, 100)
			s := &service{delay: time.Second / 2, out: log.New(out, "", 0)}
			cfg := consumer.Config{
				Brokers: brokers, Group: "billing", Topics: []string{ordersTopic, retryTopic}, Workers: 4,
				Failure: consumer.FailurePolicy{Retries: 2, DeadLetter: s.forward},
				Logger:  slog.New(slog.DiscardHandler),
			}
			if delivery == "batches" { // use one-record batches, because retrying a batch would bill orders twice
				cfg.Workers, cfg.Batch.MaxRecords = 0, 1
			}
			c, err := consumer.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			go runWith(t.Context(), c, delivery, s.handle)
			out.expectOrders(t)
			if err := c.Close(); err != nil || len(out) > 0 {
				t.Errorf("Close returned %v after %d more lines", err, len(out))
			}
		})
	}
}

func runWith(ctx context.Context, c *consumer.Consumer, delivery string, handle consumer.Handler) error {
	switch delivery {
	case "batches":
		return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
			return handle(ctx, &b.Messages[0])
		})
	case "deferred":
		return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
			ack := m.Defer()
			go func() { ack(handle(ctx, m)) }()
			return nil
		})
	}
	return c.Run(ctx, handle)
}

func lastRecord(t *testing.T, brokers []string, topic string) (last *consumer.Message) {
	t.Helper()
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: brokers, Ranges: []consumer.Range{{Topic: topic, To: consumer.End{To: consumer.ToNow}}},
	})
	if err == nil {
		err = r.Run(t.Context(), func(_ context.Context, m *consumer.Message) error { last = m; return nil })
	}
	if err != nil || last == nil {
		t.Fatalf("no record in %s: %v", topic, err)
	}
	return last
}

func TestPageShowsThisProgram(t *testing.T) {
	source := readFile(t, "main.go") + readFile(t, "retry.go") + readFile(t, "../../consumer/health/example_test.go")
	source = strings.Join(strings.Fields(source), " ")
	_, recipe, found := strings.Cut(readFile(t, "../../docs/consume/handle-errors.md"), "## Retry topics")
	if !found {
		t.Fatal("docs/consume/handle-errors.md has no section on retry topics, want one")
	}
	recipe, _, _ = strings.Cut(recipe, "\n## ")
	page := readFile(t, "../../docs/operate/run-on-kubernetes.md") + recipe
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no code")
	}
	for _, block := range blocks {
		for part := range strings.SplitSeq(block[1], "// ...") {
			if !strings.Contains(source, strings.Join(strings.Fields(part), " ")) {
				t.Errorf("the program lacks the page's code:\n%s", part)
			}
		}
	}
}
