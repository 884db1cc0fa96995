package consumertest_test

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
)

func TestHostSetsEveryField(t *testing.T) {
	leftEmpty := []string{
		"Assignment.ClusterID", "Assignment.TopicIDs", // there is no cluster
		"Assignment.Refused", "Loss.Err", // no request fails
		"Assignment.SeekFunc", "Assignment.Unordered", // records come in order
	}
	app := callbacktest.Expect()
	err := consumertest.CheckCallbacks(func(*consumertest.Host) consumertest.Subject {
		return consumertest.Subject{Callbacks: app}
	})
	if err != nil {
		t.Fatalf("CheckCallbacks = %v, want no error", err)
	}
	app.Check(t, "consumertest's history.go or prepare.go, or listed in leftEmpty", leftEmpty...)
}
