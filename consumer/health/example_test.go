package health_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
)

// A consumer that has not joined its group is live, but not ready.
func Example() {
	history := health.NewHistory(nil)
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"}, Observer: history,
	})
	if err != nil {
		panic(err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /livez", health.Live(c))
	mux.Handle("GET /readyz", health.Ready(c))
	mux.Handle("GET /status", health.Status(c, history))

	for _, path := range []string{"/livez", "/readyz"} {
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		fmt.Print(path, " ", response.Code, " ", response.Body)
	}
	// Output:
	// /livez 200 ok
	// /readyz 503 consumer: not running
}

// withDatabase adds the application's own check to a member's readiness.
type withDatabase struct {
	health.Source
	ping func(context.Context) error // such as the PingContext of a *sql.DB
}

func (s withDatabase) Ready() error {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	if err := s.ping(ctx); err != nil {
		slog.Warn("pinging the database failed", "error", err) // the probe would show its text to anyone
		return errors.Join(s.Source.Ready(), errors.New("the database does not respond"))
	}
	return s.Source.Ready()
}

// A member that pauses without a failed record stays ready, unless the probe
// checks the reason for the pause.
func ExampleReady() {
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"},
	})
	if err != nil {
		panic(err)
	}
	ping := func(context.Context) error { return errors.New("connection refused") }
	probe := health.Ready(withDatabase{c, ping})

	response := httptest.NewRecorder()
	probe.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/readyz", nil))
	fmt.Print(response.Code, " ", response.Body)
	// Output:
	// 503 consumer: not running
	// the database does not respond
}
