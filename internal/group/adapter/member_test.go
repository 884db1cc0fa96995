package adapter_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/adapter"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/roundrobin"
)

// released is an assignor whose policy has a version.
type released struct{ roundrobin.Assignor }

func (released) PolicyVersion() (string, time.Time, error) { return "v1", time.Time{}, nil }

func TestSubscriptionHasThePolicyVersion(t *testing.T) {
	h, _ := adapter.New(released{}, quiet)
	h.Attach(&adapter.Client{Context: t.Context()})
	u, _, err := protocol.DecodeUserData(h.UserData(nil))
	if err != nil || u.Policy != "v1" {
		t.Errorf("Policy = %q, %v, want v1", u.Policy, err)
	}
}
