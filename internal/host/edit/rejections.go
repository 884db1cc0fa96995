package edit

import (
	"errors"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/strategy"
)

// rejections says why parts of a version are not accepted, by their names. It
// does not change once a watch has it.
type rejections map[string]error

func rejectAll(v version, err error) rejections {
	r := rejections{}
	for _, p := range v.parts {
		r[p.name] = err
	}
	return r
}

// of returns the rejections that concern a part of v.
func (r rejections) of(v version) rejections {
	kept := rejections{}
	for _, p := range v.parts {
		if err := r[p.name]; err != nil {
			kept[p.name] = err
		}
	}
	return kept
}

// err joins the errors that someone must correct, which a dormant edit's is
// not. A file that several parts use is named once.
func (r rejections) err(v version) error {
	var errs []error
	for i, p := range v.parts {
		first := slices.IndexFunc(v.parts, func(other part) bool { return other.name == p.name })
		if i == first && !isDormant(r[p.name]) {
			errs = append(errs, r[p.name])
		}
	}
	return errors.Join(errs...)
}

// apply returns the accepted version with the parts of v that are not rejected.
func (r rejections) apply(accepted, v version) version {
	if len(accepted.parts) != len(v.parts) { // an unpinned version has only a name; see [Watch.inUse]
		return v
	}
	for i, p := range v.parts {
		if r[p.name] == nil && p.name != accepted.parts[i].name {
			accepted = accepted.with(i, p)
		}
	}
	return accepted
}

type partitionSet map[strategy.TopicPartition]bool

// A dropError rejects an edit for the partitions that it would leave unread.
type dropError struct {
	error
	dropped partitionSet
	// dormant is true while nobody subscribes to them, and the edit changes
	// nothing else. There is nothing to correct if their topic is retired. The
	// edit still waits, because their subscriber may only be restarting.
	dormant bool
}

func isDormant(err error) bool {
	e, _ := errors.AsType[dropError](err)
	return e.dormant
}

// lacksPartitions reports whether a dropped partition is no longer in the
// group.
func (e dropError) lacksPartitions(t *strategy.Table) bool {
	for p := range e.dropped {
		if handover.PartitionNumber(t, p) < 0 {
			return true
		}
	}
	return false
}
