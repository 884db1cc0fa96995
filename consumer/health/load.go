package health

import (
	"fmt"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/workload"
)

// A load is the status section of a member that measures its load.
type load struct {
	Utilisation   share           `json:"utilisation"`
	Slowdown      float64         `json:"slowdown"`
	MembersNeeded float64         `json:"members_needed,omitempty"`
	Reason        string          `json:"members_needed_reason,omitempty"`
	Partitions    []partitionLoad `json:"partitions"`
}

type partitionLoad struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Share      share  `json:"share"`
	TooHot     bool   `json:"too_hot"`
	Unmeasured bool   `json:"unmeasured,omitempty"`
	Advice     string `json:"advice,omitempty"`
}

// A share is shown as a fraction in JSON, and as a percentage in HTML.
type share float64

func (s share) String() string { return fmt.Sprintf("%.0f%%", 100*float64(s)) }

func newLoad(s *consumer.LoadStats) *load {
	if s == nil {
		return nil
	}
	l := &load{share(s.Utilisation), s.Slowdown, s.MembersNeeded, s.MembersNeededReason, []partitionLoad{}}
	for _, p := range s.Partitions {
		row := partitionLoad{
			Topic: p.Partition.Topic, Partition: p.Partition.Partition, Share: share(p.Share), TooHot: p.TooHot,
			Unmeasured: p.Unmeasured,
		}
		switch {
		case p.Unmeasured:
			row.Advice = workload.UnmeasuredAdvice
		case p.TooHot:
			row.Advice = workload.HotAdvice
		}
		l.Partitions = append(l.Partitions, row)
	}
	return l
}
