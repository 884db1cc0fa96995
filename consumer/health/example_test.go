package health_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"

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
