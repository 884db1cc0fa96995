package page

import (
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestExcessIsDrawnWithTheMovesOfTheNextRound(t *testing.T) {
	limits := &scale{moves: 3}
	inOneRound := []column{{}, {metrics: strategy.Metrics{Members: 2, Voluntary: 3, Excess: 1}}}
	inTwoRounds := []column{
		{metrics: strategy.Metrics{Members: 2, Excess: 1}, withheld: 3},
		{metrics: strategy.Metrics{Members: 2, Voluntary: 3}},
	}

	got := movesChart(inTwoRounds, limits, 0).Bars

	if want := movesChart(inOneRound, limits, 0).Bars; !reflect.DeepEqual(got, want) || len(want) != 2 {
		t.Errorf("Bars = %v, want %v, with needed and excess moves", got, want)
	}
}
