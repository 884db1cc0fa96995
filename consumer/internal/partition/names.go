package partition

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// Name formats a partition for messages, as Kafka does.
func Name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// Names formats the first few partitions of a list.
func Names(list []strategy.TopicPartitions) string {
	var names []string
	for p := range callbacks.Each(list) {
		names = append(names, Name(p))
	}
	return FirstFew(names)
}

// FirstFew joins the first five names, and counts the rest.
func FirstFew(names []string) string { return joinFirst(names, 5) }

// Ranges formats sorted partitions for logs, as in "orders:0-3,7 payments:1".
// It names up to 100 topics.
func Ranges(list []strategy.TopicPartitions) string {
	var topics []string
	for _, tp := range list {
		var runs []string
		for rest := tp.Partitions; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n] == rest[n-1]+1 {
				n++
			}
			run := strconv.Itoa(int(rest[0]))
			if n > 1 {
				run += "-" + strconv.Itoa(int(rest[n-1]))
			}
			runs, rest = append(runs, run), rest[n:]
		}
		topics = append(topics, tp.Topic+":"+strings.Join(runs, ","))
	}
	if len(topics) == 0 {
		return "none"
	}
	return joinFirst(topics, 100)
}

func joinFirst(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, " ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], " "), len(names)-most)
}
