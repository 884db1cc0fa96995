package trace

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

func (d *decoder) rebalance() (*Rebalance, error) {
	r := &Rebalance{}
	var seen jsonread.KeySet
	err := d.Object(pathStep, func(key string) error {
		seen.Add(key)
		return d.field(r, key)
	})
	if err != nil {
		return nil, err
	}
	for _, key := range []string{"time", "group", "generation", "member"} {
		if !seen.Has(key) {
			return nil, jsonread.Within(key, jsonread.Errorf(0, "is missing"))
		}
	}
	if r.Asked != nil {
		r.Asked.Name, r.Asked.Generation = r.Group, r.Generation
		r.Asked.Leader = r.LeaderID
		if r.Leader {
			r.Asked.Leader = r.Member
		}
	}
	return r, nil
}

// field decodes a top-level field into line, or skips an unknown one.
func (d *decoder) field(line *Rebalance, key string) (err error) {
	switch key {
	case "v":
		n, err := d.int()
		line.Version = int(n)
		return err
	case "kind":
		return set(&line.Kind, d.ReadString)
	case "source":
		return set(&line.Source, d.ReadString)
	case "time":
		return set(&line.Time, d.time)
	case "group":
		return set(&line.Group, d.ReadString)
	case "generation":
		return set(&line.Generation, d.int)
	case "assignor":
		return set(&line.Assignor, d.ReadString)
	case "protocol":
		return set(&line.Protocol, d.ReadString)
	case "mode":
		return set(&line.Mode, d.ReadString)
	case "reason":
		return set(&line.Reason, d.ReadString)
	case "member":
		return set(&line.Member, d.ReadString)
	case "instance":
		return set(&line.Instance, d.ReadString)
	case "leader":
		return set(&line.Leader, d.bool)
	case "leader_id":
		return set(&line.LeaderID, d.ReadString)
	case "joined_ms":
		return set(&line.JoinedMS, d.float)
	case "took_ms":
		return set(&line.TookMS, d.float)
	case "assigned":
		return set(&line.Assigned, d.partitions)
	case "added":
		return set(&line.Added, d.partitions)
	case "removed":
		return set(&line.Removed, d.partitions)
	case "kept":
		return set(&line.Kept, d.partitions)
	case "lost":
		return set(&line.Lost, d.partitions)
	case "callbacks":
		line.Callbacks, err = d.List(d.callback)
		return err
	case "strategy":
		return set(&line.Spec, d.ReadString)
	case "assign_ms":
		return set(&line.AssignMS, d.float)
	case "failures":
		line.Failures, err = d.List(d.failure)
		return err
	case "deploy":
		return set(&line.Deploy, d.roles)
	case "asked":
		return set(&line.Asked, d.asked)
	case "answer":
		return set(&line.Answer, d.answer)
	}
	return d.skip()
}

// set stores what read returns.
func set[T any](to *T, read func() (T, error)) (err error) {
	*to, err = read()
	return err
}

func (d *decoder) callback() (c Callback, err error) {
	err = d.Object(pathStep, func(key string) error {
		switch key {
		case "callback":
			return set(&c.Callback, d.ReadString)
		case "partitions":
			return set(&c.Partitions, d.partitions)
		case "ms":
			return set(&c.MS, d.float)
		case "error":
			return set(&c.Error, d.ReadString)
		}
		return d.skip()
	})
	return c, err
}

func (d *decoder) failure() (f Failure, err error) {
	err = d.Object(pathStep, func(key string) error {
		switch key {
		case "assignor":
			return set(&f.Assignor, d.ReadString)
		case "cause":
			return set(&f.Cause, d.ReadString)
		case "error":
			return set(&f.Error, d.ReadString)
		}
		return d.skip()
	})
	return f, err
}

func (d *decoder) roles() (deploy.Roles, error) {
	if d.Null() {
		return nil, nil
	}
	roles := deploy.Roles{}
	err := d.Object(pathStep, func(member string) error {
		r, err := d.role()
		roles.Add(member, r)
		return err
	})
	return roles, err
}

func (d *decoder) role() (r deploy.Role, err error) {
	err = d.Object(pathStep, func(key string) error {
		switch key {
		case "role":
			return set(&r.Name, d.ReadString)
		case "partner":
			return set(&r.Partner, d.ReadString)
		}
		return d.skip()
	})
	return r, err
}

// asked decodes the "asked" field, which holds the assignor's input. An error
// has the position where the value starts, and a JSON path within it.
func (d *decoder) asked() (*strategy.Group, error) {
	if d.Null() {
		return nil, nil
	}
	start := d.Offset()
	g, err := groupjson.Read(&d.Reader)
	if err != nil {
		return nil, jsonread.Errorf(start, "%v", err)
	}
	return g, nil
}

// answer decodes the "answer" field, which holds the assignor's result.
func (d *decoder) answer() (*strategy.Assignment, error) {
	if d.Null() {
		return nil, nil
	}

	assignment := &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	intended := map[strategy.TopicPartition]bool{}
	err := d.Object(pathStep, func(key string) error {
		switch key {
		case "assignment":
			return d.Object(pathStep, func(member string) error {
				list, err := d.partitions()
				assignment.Members[member] = list
				return err
			})
		case "unassigned":
			return d.Object(pathStep, func(reason string) error {
				list, err := d.partitions()
				for _, p := range partitionlist.Flatten(list) {
					u := strategy.Unassigned{Topic: p.Topic, Partition: p.Partition, Reason: strategy.Reason(reason)}
					assignment.Unassigned = append(assignment.Unassigned, u)
				}
				return err
			})
		case "intended":
			list, err := d.partitions()
			for _, p := range partitionlist.Flatten(list) {
				intended[p] = true
			}
			return err
		case "stopped":
			return set(&assignment.Stopped, d.ReadString)
		}
		return d.skip()
	})

	// The keys may come in any order, so the two lists are matched only now.
	for i := range assignment.Unassigned {
		u := &assignment.Unassigned[i]
		u.Intended = intended[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}]
	}
	return assignment, err
}

// partitions decodes a JSON object that maps topics to partition numbers, and
// sorts the result.
func (d *decoder) partitions() (Partitions, error) {
	var out Partitions
	err := d.Object(pathStep, func(topic string) error {
		numbers, err := d.List(d.partition)
		if len(numbers) > 0 {
			slices.Sort(numbers)
			out = append(out, strategy.TopicPartitions{Topic: topic, Partitions: numbers})
		}
		return err
	})
	slices.SortFunc(out, func(a, b strategy.TopicPartitions) int { return cmp.Compare(a.Topic, b.Topic) })
	return out, err
}

func (d *decoder) partition() (int32, error) {
	p, err := d.int()
	if err == nil && p < 0 {
		err = d.Invalid("invalid partition %d", p)
	}
	return p, err
}
