package membership_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
)

func TestConsumerReportsTopicThatItDoesNotRead(t *testing.T) {
	r := newConsumerRig(t, membership.Config{})
	r.step(membership.Metadata{})
	r.step(membership.Start{})
	r.run(2 * brokerInterval)
	if r.m.Status().Problem != nil {
		t.Errorf("metadata may still come, but: %v", r.m.Status().Problem)
	}
	r.run(time.Minute)
	if err := r.m.Status().Problem; !strings.Contains(fmt.Sprint(err), "AQAAAAAAAAAAAAAAAAAAAA") {
		t.Errorf("the problem is %v", err)
	}
	r.granted = nil
	r.run(brokerInterval)
	if r.m.Status().Problem != nil {
		t.Errorf("after the revocation: %v", r.m.Status().Problem)
	}
}
