package live_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSurvey(t *testing.T) {
	t.Parallel()
	c, _ := sample(t)
	for _, version := range []string{"2.4.0", "4.0.0"} { // OffsetFetch takes one group in 2.4, and many in 4.0
		client := dial(t, c, "--kafka-version", version)
		results, err := (&live.Survey{Client: client}).Read(t.Context(), nil, func(int, int) {})
		if err != nil || len(results) != 3 {
			t.Fatalf("%s: %+v, %v", version, results, err)
		}
		for _, r := range results {
			_, got := r.Group.Lags()
			if _, want := read(t, client, r.Name).Lags(); got != want || got == 0 {
				t.Errorf("%s: group %s has lag %d, want %d", version, r.Name, got, want)
			}
		}
	}
}

func TestSurveyOutlivesABrokerThatDoesNotList(t *testing.T) {
	t.Parallel()
	c, client := sample(t)
	embeddedtest.Control(t, c.Fake(), kmsg.ListGroups, func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
		resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		return resp, nil, true
	})
	results, err := (&live.Survey{Client: client}).Read(t.Context(), nil, func(int, int) {})
	if err != nil || len(results) != 1 || results[0].Name != live.AnyGroup || results[0].Err == nil {
		t.Errorf("all groups: %+v, %v", results, err)
	}
	results, err = (&live.Survey{Client: client}).Read(t.Context(), []string{"none", "audit"}, func(int, int) {})
	if err != nil || len(results) != 2 || results[0].Group == nil || !errors.Is(results[1].Err, live.ErrNoGroup) {
		t.Errorf("named groups: %+v, %v", results, err)
	}
}
