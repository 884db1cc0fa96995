package callbacks

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// textLimit caps a logged partition list, in bytes. A round-robin assignment
// gives a long list, because it has no consecutive partitions to print as
// ranges.
const textLimit = 1000

// text formats partitions as "orders[0-3,7] payments[1]". After textLimit
// bytes, it ends with a count such as "... 123 more".
func text(list []strategy.TopicPartitions) string {
	var b strings.Builder
	left := strategy.Count(list)
	for _, tp := range list {
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(tp.Topic)
		open := byte('[')
		for i := 0; i < len(tp.Partitions); {
			j := runEnd(tp.Partitions, i)
			b.WriteByte(open)
			open = ','
			writeRun(&b, tp.Partitions[i:j])
			left -= j - i
			i = j
			if b.Len() >= textLimit && left > 0 {
				fmt.Fprintf(&b, "] ... %d more", left)
				return b.String()
			}
		}
		b.WriteByte(']')
	}
	return b.String()
}

// runEnd returns the end of the run of consecutive numbers that begins at i.
// Two numbers do not count as a run, because printing them as a range saves no
// space.
func runEnd(numbers []int32, i int) int {
	j := i + 1
	for j < len(numbers) && numbers[j] == numbers[j-1]+1 {
		j++
	}
	if j-i < 3 {
		return i + 1
	}
	return j
}

func writeRun(b *strings.Builder, run []int32) {
	if len(run) == 1 {
		fmt.Fprint(b, run[0])
		return
	}
	fmt.Fprintf(b, "%d-%d", run[0], run[len(run)-1])
}
