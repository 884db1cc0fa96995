package consume

import (
	"errors"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A point is a start or end position, given as an offset or a time.
type point struct {
	offset int64
	time   time.Time // zero if the position is an offset
}

var errNoPoint = errors.New("not an offset or a time")

// parsePoint parses an offset, a time, or a duration before now.
func parsePoint(text string, now time.Time) (point, error) {
	if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
		if offset < 0 {
			return point{}, errors.New("an offset cannot be negative")
		}
		return point{offset: offset}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil {
		if ago < 0 {
			return point{}, errors.New("an age cannot be negative")
		}
		return point{time: now.Add(-ago)}, nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return point{time: at}, nil
	}
	return point{}, errNoPoint
}

// start parses --from.
func start(text string, now time.Time) (callbacks.Start, error) {
	switch text {
	case "earliest":
		return callbacks.Start{From: callbacks.FromEarliest}, nil
	case "latest":
		return callbacks.Start{From: callbacks.FromLatest}, nil
	}
	switch p, err := parsePoint(text, now); {
	case errors.Is(err, errNoPoint):
		return callbacks.Start{}, errors.New("must be earliest, latest, an offset, a timestamp such as " +
			"2026-01-31T12:00:00Z, or an age such as 10m")
	case err != nil:
		return callbacks.Start{}, err
	case p.time.IsZero():
		return callbacks.Start{From: callbacks.FromOffset, Offset: p.offset}, nil
	default:
		return callbacks.Start{From: callbacks.FromTimestamp, Time: p.time}, nil
	}
}

// end parses --to.
func end(text string, now time.Time) (consumer.End, error) {
	switch text {
	case "":
		return consumer.End{}, nil
	case "now":
		return consumer.End{To: consumer.ToNow}, nil
	}
	switch p, err := parsePoint(text, now); {
	case errors.Is(err, errNoPoint):
		return consumer.End{}, errors.New("must be now, an offset, a timestamp such as 2026-01-31T12:00:00Z, or an " +
			"age such as 10m")
	case err != nil:
		return consumer.End{}, err
	case p.time.IsZero():
		return consumer.End{To: consumer.ToOffset, Offset: p.offset}, nil
	default:
		return consumer.End{To: consumer.ToTimestamp, Time: p.time}, nil
	}
}
