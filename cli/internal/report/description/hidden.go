package description

import (
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// This file finds what even partition counts per member can hide.

// IdleHosts counts the hosts on which no member owns a partition.
type IdleHosts struct {
	Idle int `json:"idle_hosts,omitempty"`
	Of   int `json:"-"`
}

// IdleHostsOf counts the idle ones among hosts, which maps member IDs. It counts
// none if no host has several members, as the idle members then say it all.
func IdleHostsOf(members []strategy.Member, hosts map[string]string) IdleHosts {
	owned := map[string]int{}
	placed := 0
	for _, member := range members {
		count := strategy.Count(member.Owned)
		if host := hosts[member.ID]; host != "" && (count > 0 || !member.Draining) {
			owned[host] += count
			placed++
		}
	}

	found := IdleHosts{Of: len(owned)}
	for _, count := range owned {
		if count == 0 && placed > len(owned) {
			found.Idle++
		}
	}
	return found
}

// Words returns a clause, or "" if no host is idle.
func (h IdleHosts) Words() string {
	switch h.Idle {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("1 of %d hosts has no partition", h.Of)
	}
	return fmt.Sprintf("%d of %d hosts have no partition", h.Idle, h.Of)
}

// A HotPartition has nearly all the lag of its group.
type HotPartition struct {
	Topic     string  `json:"topic"`
	Partition int     `json:"partition"`
	Lag       float64 `json:"lag"`
	TotalLag  float64 `json:"total_lag"`

	partial bool // some lags are unknown
}

// HotPartitionOf returns a group's hot partition, or nil. unknownLags counts
// the partitions whose lag is unknown.
func HotPartitionOf(g *strategy.Group, unknownLags int) *HotPartition {
	const (
		nearlyAll = 0.9
		leastLag  = 1000 // a healthy member may be a few fetches behind
	)

	hot := HotPartition{partial: unknownLags > 0}
	partitions := 0
	for _, topic := range g.Topics {
		for partition, lag := range topic.Signals[strategy.SignalLag] {
			partitions++
			hot.TotalLag += lag
			if lag > hot.Lag {
				hot.Topic = topic.Name
				hot.Partition, hot.Lag = partition, lag
			}
		}
	}

	if partitions < 2 || hot.Lag < leastLag || hot.Lag < nearlyAll*hot.TotalLag {
		return nil
	}
	return &hot
}

// Words returns a clause, or "" for nil.
func (p *HotPartition) Words() string {
	if p == nil {
		return ""
	}

	lag := "lag"
	if p.partial {
		lag = "known lag"
	}
	return fmt.Sprintf("partition %s:%d has nearly all the %s, %s of %s",
		p.Topic, p.Partition, lag, output.Number(p.Lag), output.Number(p.TotalLag))
}
