package assignors

import (
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

func fromSarama() strategy.Assignor {
	return saramagroup.Assignor(sarama.NewBalanceStrategyRange(), nil) // or your own strategy
}

func TestSaramaStrategyInPreview(t *testing.T) {
	s, err := simulation.Read("scenario.yaml", strings.NewReader("topics: {a: 12}\nmembers: 3\nevents: [{join: 1}]"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := simulation.Run(t.Context(), s, "sarama", fromSarama())
	if err != nil {
		t.Fatal(err)
	}
	if moves := r.Steps[1].Metrics.Voluntary; moves != 6 {
		t.Errorf("moves for the join = %d, want 6", moves)
	}
}
