package callbacks_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// This file holds the code that the pages in docs/consume show. The code only
// has to compile.

func stateless(ctx context.Context, store func(ctx context.Context, key, value []byte) error) error {
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"},
		Group:   "billing",
		Topics:  []string{"orders"},
	})
	if err != nil {
		return err
	}
	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)) // hands over, then leaves
	return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		return store(ctx, m.Key, m.Value)
	})
}

func stalling(
	ctx context.Context, cfg consumer.Config, pollLoop func(context.Context, *consumer.Consumer) error,
) error {
	cfg.StuckAfter, cfg.LeaveWhenStuck = 5*time.Minute, true
	cfg.LeaveOnClose = consumer.LeaveAlways // a static member would otherwise keep its partitions for its session
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	for {
		c, err := consumer.New(cfg)
		if err != nil {
			return err
		}
		err = pollLoop(c.CloseOn(ctx, nil), c) // the loop above, without its first line
		if _, stuck := errors.AsType[*consumer.StuckError](c.Close()); !stuck || ctx.Err() != nil {
			return err
		}
	}
}

func polling(ctx context.Context, c *consumer.Consumer, process func(context.Context, *consumer.Batch) error) error {
	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
	defer c.Close()
	defer c.GiveBack() // after an error or a panic, do not commit the last poll
	for {
		batches, err := c.Poll(ctx, 500)
		if err != nil {
			return c.Close() // err is consumer.ErrNotRunning; Close returns nil after a clean shutdown
		}
		for _, b := range batches { // one partition each, in order
			if err := process(ctx, b); err != nil {
				return err
			}
		}
	}
}

func batched(cfg *consumer.Config) {
	cfg.Batch = consumer.BatchLimits{MaxRecords: 5000, MaxWait: 2 * time.Second}
}

func graceful(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
	return c.Run(ctx, handle) // or RunBatches, or a Poll loop
}

func pattern(cfg *consumer.Config) {
	cfg.Pattern = consumer.Pattern{Match: []string{"tenant-.+"}, Exclude: []string{".+-retired"}}
}

func changed(c *consumer.Consumer) error {
	err := errors.Join(
		c.Subscribe([]string{"orders", "payments"}, consumer.Pattern{}), // replaces the subscription
		c.SetCapacity(2), // twice the default share; 0 drains the member
		c.SetLabels(map[string]string{"zone": "north"}),
	)
	return err
}

func signals(cfg *consumer.Config, cpuByMemberID func(context.Context, []strategy.Member) (map[string]float64, error)) {
	cfg.Signals = consumer.Signals{
		Measure: []consumer.Signal{{Name: "cpu", Members: cpuByMemberID}},
	}
}

func exactlyOnce(
	ctx context.Context, cfg consumer.Config, store *sqlstate.Store, write func(*sql.Tx, []consumer.Message) error,
) error {
	member := store.Member()
	cfg.Callbacks = member
	cfg.RetryAssign = true
	cfg.Failure.Retries = -1
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
		return member.Do(ctx, b, func(tx *sql.Tx) error { return write(tx, b.Messages) })
	})
}

func counted(ctx context.Context, member *sqlstate.Member, b *consumer.Batch) error {
	var counts sqlstate.Codec[map[string]int] // JSON
	return counts.Do(ctx, member, b, func(_ *sql.Tx, n *map[string]int) error {
		if *n == nil {
			*n = map[string]int{}
		}
		for i := range b.Messages {
			(*n)[string(b.Messages[i].Key)]++
		}
		return nil
	})
}

func joined(
	ctx context.Context, cfg consumer.Config, own callbacks.Callbacks, take func([]*consumer.Batch) error,
) error {
	together, err := rules.New(rules.Config{Name: "joined", Together: "partition.number"})
	if err != nil {
		return err
	}
	cfg.Topics, cfg.Assignors = []string{"orders", "payments"}, []strategy.Assignor{strategy.Cooperative(together)}
	cfg.Callbacks = own // loads and saves what waits for its other half
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	for {
		found, err := c.Poll(ctx, 100)
		if err != nil {
			return err
		}
		if err := take(found); err != nil {
			return err
		}
	}
}

// The pages show only the bodies of these functions, so nothing calls them.
var _ = []any{stateless, stalling, polling, batched, graceful, pattern, changed, signals, exactlyOnce, counted, joined}

// Every Go block of those pages must also appear in this file, in the wrapper's
// example, or in the package of recipes that the consumer's suites run.
func TestKinds(t *testing.T) {
	const (
		pages   = "../docs/consume/"
		recipes = "../consumer/internal/suites/recipes/"
		wrapped = "../examples/wrapped/"
	)
	_, sqlSection, found := strings.Cut(readFile(t, pages+"process-exactly-once.md"), "## Exactly once with a SQL")
	if !found {
		t.Fatal("process-exactly-once.md has no section on SQL databases, want one")
	}
	doc := readFile(t, pages+"run-a-consumer.md") + readFile(t, pages+"write-callbacks.md") +
		readFile(t, pages+"use-consumer-callbacks.md") + sqlSection
	source := readFile(t, "kinds_test.go") + readFile(t, recipes+"recipes.go") + readFile(t, recipes+"window.go") +
		readFile(t, wrapped+"moves.go") + readFile(t, wrapped+"tally.go")

	blocks := strings.Split(doc, "```go\n")[1:]

	if len(blocks) < 5 {
		t.Errorf("the pages have %d Go blocks, want at least 5", len(blocks))
	}
	for _, block := range blocks {
		code, _, _ := strings.Cut(block, "```")
		if !strings.Contains(unindent(source), strings.TrimSpace(unindent(code))) {
			t.Errorf("this block is only in a page, want it in kinds_test.go or the recipes too:\n%s", code)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.FromSlash(path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// unindent removes the spaces around each line.
func unindent(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return strings.Join(lines, "\n")
}
