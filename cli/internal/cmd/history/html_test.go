package history

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// randomTrace returns the trace of a group whose members come and go. Some
// partitions have no owner in a generation, as between cooperative rounds.
func randomTrace(t *testing.T, random *rand.Rand) string {
	t.Helper()
	var text strings.Builder
	w := trace.NewWriter(&text)
	for generation := range int32(8) {
		asked := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 6}}, Leader: "m0"}
		for m := range 4 {
			if m == 0 || random.IntN(3) > 0 {
				asked.Members = append(asked.Members, strategy.Member{ID: fmt.Sprint("m", m), Topics: []string{"t"}})
			}
		}
		table, err := strategy.Tabulate(asked)
		if err != nil {
			t.Fatal(err)
		}
		owners := make([]int32, table.Len())
		for i := range owners {
			owners[i] = int32(random.IntN(len(asked.Members)+1)) - 1
		}

		given := table.AssignmentWithin(owners, strategy.Constraints{})
		err = w.Write(&trace.Rebalance{
			Time: time.Unix(1e9+int64(generation), 0), Group: "g", Generation: generation + 1, Assignor: "range",
			Member: "m0", Leader: true, Asked: asked, Answer: &given,
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return text.String()
}

// sumOf adds up the numbers that a pattern captures in its first match.
func sumOf(pattern, text string) (sum int) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, 1) {
		for _, number := range match[1:] {
			n, _ := strconv.Atoi(number) // a group that did not match is empty
			sum += n
		}
	}
	return sum
}

func TestChartHasAsManyMovesAsTheText(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.html")
	for seed := range uint64(tune.Cases(320)) {
		random := rand.New(rand.NewPCG(seed, 1))
		last := strconv.Itoa(4 + random.IntN(5))

		text, err := executeArgs(t, randomTrace(t, random), "--trace", "-", "--last", last, "--html", file)
		if err != nil {
			t.Fatal(err)
		}
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		got := sumOf(`(\d+) (?:in all|after the start and (\d+) at the start)`, string(page))
		if want := sumOf(`Partitions: (\d+) moved`, text); got != want || want == 0 {
			t.Fatalf("seed %d: the chart has %d moves, want the text's %d, and some", seed, got, want)
		}
	}
}
