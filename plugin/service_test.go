package plugin

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/strategy"
)

func TestPanicOfAFunctionIsAnsweredAsAPanic(t *testing.T) {
	a := strategy.Choose("x", func(strategy.Choice) *strategy.Member { panic("the cause") })

	_, err := a.Assign(t.Context(), &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 1}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
	})
	got := status.Convert(statusOf(err))

	if got.Code() != codes.Internal || !strings.Contains(got.Message(), "panic: the cause") {
		t.Errorf("status = %v, want Internal, with the panic", got)
	}
}
