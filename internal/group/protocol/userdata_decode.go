package protocol

import (
	"bytes"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// DecodeUserData decodes user data. Only the result's Assignor field shares
// memory with the input.
//
// ok is false for another format or an unknown version; pass such data to the
// assignor unchanged. Malformed data gives a [*DecodeError] and a zero u.
func DecodeUserData(data []byte) (u UserData, ok bool, err error) {
	return decodeUserData(data, &pool{})
}

func decodeUserData(data []byte, p *pool) (UserData, bool, error) {
	if len(data) <= len(userDataHead) || !bytes.HasPrefix(data, []byte(userDataHead)) ||
		data[len(userDataHead)] != userDataVersion {
		return UserData{}, false, nil
	}

	r := reader{format: "user data", data: data, at: len(userDataHead) + 1}
	if len(data) > MaxUserData {
		r.fail("length", 0, ErrLimit)
	}

	var u UserData
	at := r.at
	framework := r.bytes("framework's part")
	if framework == nil {
		r.fail("framework's part", at, ErrLength)
	}
	end := r.at
	u.Assignor = r.bytes("assignor's part")
	if r.err != nil {
		return UserData{}, true, r.err
	}

	items := reader{format: r.format, data: data[:end], at: end - len(framework)}
	u.items(&items, p)
	if items.err != nil {
		return UserData{}, true, items.err
	}
	return u, true, nil
}

// items decodes the tagged items that precede the assignor's user data.
func (u *UserData) items(r *reader, p *pool) {
	last := uint8(0)
	for first := true; r.left() > 0; first = false {
		at := r.at
		tag := r.int8("tag")
		value := r.bytes("value")
		switch {
		case r.err != nil:
			return
		case value == nil:
			r.fail("value", at+1, ErrLength)
			return
		case tag <= last && !first:
			r.fail("tag", at, ErrOrder)
			return
		}

		last = tag
		item := reader{format: r.format, data: r.data[:r.at], at: r.at - len(value)} // errors keep absolute offsets
		u.item(tag, &item, p)
		if item.err != nil {
			r.err = item.err
			return
		}
	}
}

// item decodes one item's value, and leaves any error in the reader. It ignores
// an unknown tag, which a later release may have added.
func (u *UserData) item(tag uint8, value *reader, shared *pool) {
	switch tag {
	case tagLabels:
		u.Labels = value.labels()
	case tagCapacity:
		start := value.at
		u.Capacity = value.int32("capacity")
		if u.Capacity < 1 || u.Capacity > strategy.MaxCapacity {
			value.fail("capacity", start, ErrLimit)
		}
	case tagDraining:
		u.Draining = true
	case tagFollowUp:
		start := value.at
		after := value.int32("follow-up")
		grace := value.int32("follow-up")
		if after < 0 || grace < 0 {
			value.fail("follow-up", start, ErrLimit)
		}
		u.FollowUp = &FollowUp{
			After: time.Duration(after) * time.Millisecond, Grace: time.Duration(grace) * time.Millisecond,
		}
	case tagComing:
		u.Coming = value.partitions("coming", shared)
	case tagReleasing:
		u.Releasing = value.partitions("releasing", shared)
	case tagPrevious:
		generation := value.int32("previous")
		partitions := value.partitions("previous", shared)
		u.Previous = &Previous{Generation: generation, Partitions: partitions}
	case tagSiblings:
		u.Siblings = value.siblings(shared)
	case tagExpecting:
		u.Expecting = value.partitions("expecting", shared)
	case tagFollows:
		u.Follows = true
	case tagStarted:
		start := value.at
		millis := value.int64("started")
		if millis < 1 {
			value.fail("started", start, ErrLimit)
		}
		u.Started = time.UnixMilli(millis)
	case tagHeard:
		u.Checksum = uint64(value.int64("heard"))
	case tagNudge:
		u.Nudge = value.addr("nudge")
	case tagPeers:
		u.Peers = value.peers()
	case tagFirstAdded:
		u.FirstAdded = value.partitions("first added", shared)
	case tagPreparation:
		u.Preparation = value.preparation(shared)
	case tagPostponed:
		u.Postponed = value.postponed(shared)
	case tagConversion:
		u.Conversion = Conversion(value.int8("conversion"))
	case tagRollout:
		u.Rollout = value.rollout()
	case tagSuccession:
		u.Succession = value.succession()
	case tagReassign:
		u.Reassign = true
	case tagWatched:
		u.Watched = uint64(value.int64("watched"))
	case tagBaselines:
		u.Baselines = value.baselines()
	case tagPolicy:
		u.Policy = value.labelValue("policy")
	case tagRack:
		u.Rack = value.labelValue("rack")
	}
}

// labelValue reads a text that has the limits of a label's value.
func (r *reader) labelValue(field string) string {
	at := r.at
	value := string(r.text(field))
	if err := checkLabel(field, value); err != nil {
		r.fail(field, at, err)
	}
	return value
}

// labels reads labels to the end of the data.
func (r *reader) labels() map[string]string {
	labels := map[string]string{}
	last := ""
	for r.left() > 0 {
		at := r.at
		key, value := string(r.text("label's key")), string(r.text("label's value"))
		if r.err != nil {
			return nil
		}
		if err := checkLabel(key, value); err != nil {
			r.fail("label", at, err)
		} else if key <= last {
			r.fail("label", at, ErrOrder)
		} else if len(labels) == MaxLabels {
			r.fail("labels", at, ErrLimit)
		}
		labels[key], last = value, key
	}

	if len(labels) == 0 {
		return nil
	}
	return labels
}
