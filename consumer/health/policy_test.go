package health_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
)

func TestStatusShowsPolicy(t *testing.T) {
	policy := &consumer.PolicyStats{Version: "new", Decided: "old", Err: errors.New("no <owner>")}
	status := health.Status(fixed{stats: consumer.Stats{Policy: policy}}, nil)
	for accept, parts := range map[string][]string{
		"*/*":       {`"policy":{"version":"new","decided":"old","error":"error (see the log)"}`},
		"text/html": {"Policy<td>new", "Decided by<td>old", "Problem<td>error (see the log)"},
	} {
		_, got := get(status, accept)
		for _, want := range parts {
			if !strings.Contains(got, want) {
				t.Errorf("the status lacks %q:\n%s", want, got)
			}
		}
	}
}
