// Package rangeassign assigns each topic separately. It sorts the partitions
// and the subscribers, and gives each subscriber one contiguous range. So if
// two topics have the same size and subscribers, partition n of both goes to
// the same member.
//
// Importing the package registers two variants. With P partitions and C
// subscribers, "range" uses chunks of ⌈P/C⌉. "range-even" splits evenly, as
// Kafka's own clients have done since 0.9, and is rack-aware.
//
// Both variants give the extra partitions of every topic to the first members;
// package sticky avoids that imbalance. Both ignore current ownership, weights
// and capacities.
package rangeassign

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// wireName is the default protocol name of both variants, as in Kafka's
// clients.
const wireName = "range"

// Assignor assigns contiguous ranges of partitions. The zero value uses chunks
// of N = ⌈P/C⌉, for P partitions and C subscribers. Subscriber i gets
// partitions i·N to min((i+1)·N, P)−1, so the last subscribers may get fewer or
// none.
//
// A draining member gets partitions of a topic only if all its subscribers are
// draining.
//
// An Assignor is stateless and safe for concurrent use.
type Assignor struct {
	// Even splits topics as Kafka does: every subscriber gets ⌊P/C⌋ partitions,
	// and the first P mod C subscribers get one more.
	//
	// If the racks of members and partitions are known, partitions go to
	// members in a replica's rack as far as the even split allows (KIP-881).
	// Topics with the same partition count and subscribers stay co-partitioned.
	// For such topics, partition n prefers a rack that has a replica of
	// partition n of every topic.
	Even bool

	// Wire is the protocol name. The default is "range", as in Kafka's clients.
	// If members share a protocol name but differ in Even, the leader's setting
	// applies.
	Wire string
}

var _ strategy.Assignor = Assignor{}

// Name returns the protocol name.
func (a Assignor) Name() string { return cmp.Or(a.Wire, wireName) }

// HostTraits is for this module's own use.
func (a Assignor) HostTraits() call.Traits { return call.Traits{OnlyReads: a} }

// Assign assigns the partitions of g. It fails only with ctx's error, or with a
// [*strategy.GroupError] if the group is invalid.
func (a Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	d := newDivision(table)
	if err := d.divide(ctx, a.Even); err != nil {
		return strategy.Assignment{}, err
	}
	return table.Assignment(d.owner), nil
}

// A division is the state of one Assign call.
type division struct {
	table   *strategy.Table
	readers [][]int32 // each topic's eligible subscribers, in order
	owner   []int32   // member assigned to each partition
}

func newDivision(t *strategy.Table) *division {
	d := &division{table: t, readers: make([][]int32, len(t.Group.Topics)), owner: t.Unowned()}
	for n := range d.readers {
		d.readers[n] = t.Readers(n)
	}
	return d
}

// divide fills in d.owner. Only the even variant considers racks.
func (d *division) divide(ctx context.Context, even bool) error {
	if even {
		if done, err := d.alignRacks(ctx); done || err != nil {
			return err
		}
	}

	for topic := range d.readers {
		// One topic is little work, so check the context only now and then.
		if topic%1024 == 1023 && ctx.Err() != nil {
			return ctx.Err()
		}
		if even {
			cutEven(d.ownersOf(topic), d.readers[topic])
		} else {
			cutChunks(d.ownersOf(topic), d.readers[topic])
		}
	}
	return nil
}

// ownersOf returns the slice of d.owner that belongs to a topic.
func (d *division) ownersOf(topic int) []int32 {
	return d.owner[d.table.Base(topic):d.table.Base(topic+1)]
}

// cutChunks gives each of C subscribers ⌈P/C⌉ of the P partitions, until none
// are left.
func cutChunks(owners, readers []int32) {
	if len(readers) == 0 {
		return
	}
	size := (len(owners) + len(readers) - 1) / len(readers)
	for p := range owners {
		owners[p] = readers[p/size]
	}
}

// cutEven gives each of C subscribers ⌊P/C⌋ of the P partitions. The first P
// mod C subscribers get one more.
func cutEven(owners, readers []int32) {
	if len(readers) == 0 {
		return
	}

	size, extra := len(owners)/len(readers), len(owners)%len(readers)
	partition := 0
	for reader := 0; partition < len(owners); reader++ {
		end := partition + size
		if reader < extra {
			end++
		}
		for ; partition < end; partition++ {
			owners[partition] = readers[reader]
		}
	}
}

func init() {
	wire := strategy.Parameter{
		Name: "wire", Kind: strategy.KindText, Default: wireName,
		Summary: "protocol name that the group's members agree on",
	}
	register := func(name, summary string, even bool) {
		strategy.Register(name, strategy.Definition{
			Summary:    summary,
			Parameters: []strategy.Parameter{wire},
			New: func(s strategy.Spec) (strategy.Assignor, error) {
				protocol := s.Value(wire.Name, "")
				if strings.HasPrefix(protocol, "cooperative-") {
					return nil, errors.New(`wire: the prefix "cooperative-" is reserved; set the parameter ` +
						`cooperative instead`)
				}
				return Assignor{Even: even, Wire: protocol}, nil
			},
		})
	}

	register("range",
		"gives each member, in order, a chunk of each topic; the chunk size is partitions / members, rounded up", false)
	register("range-even", "splits each topic into even ranges, like Kafka's range assignor; rack-aware", true)
}

// Balance says that the assignor balances partition counts; see
// [strategy.Balancer].
func (a Assignor) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}
