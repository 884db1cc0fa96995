// Package workload describes the load of a group. Each partition's owner writes
// a [Report]. A [Survey] turns the reports into load signals. Assignors and
// tools use those signals through a [Model]. The package does no I/O.
package workload

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"strconv"
	"strings"
	"time"
)

// GroupSuffix is appended to a group's name to form a second group. Members
// store their reports as commit metadata of that second group. This keeps
// reports apart from the real offsets, which an application or a transaction
// may commit at any time.
const GroupSuffix = ".assignkit-load"

const (
	prefix  = "assignkit-load:"
	version = "1"
	// maxValue caps a report's numbers, so that multiplying them cannot exceed
	// the range allowed for load signals.
	maxValue = 1e12
)

// A Writer is a hash that identifies a member.
type Writer uint64

// WriterOf returns the hash that identifies a member in its reports. It prefers
// the instance id, because a restarted static member gets a new member id that
// the leader does not know.
func WriterOf(memberID, instanceID string) Writer {
	h := fnv.New64a()
	_, _ = h.Write([]byte(cmp.Or(instanceID, memberID))) // never fails
	return Writer(h.Sum64())
}

// A Report holds a member's measurements of one partition and of its own speed.
type Report struct {
	Writer Writer
	At     time.Time

	Arrivals float64 // incoming records per second
	Cost     float64 // handler seconds per record, on a member of normal speed
	Waiting  float64 // records that have kept waiting for the handler

	Slowness float64 // the member's handler time, relative to normal
	Slowdown float64 // the part of Slowness that arose while the member was running
	Slots    float64 // number of handler calls that the member runs concurrently
	// PartitionSlots is the number of concurrent handler calls that one
	// partition can use.
	PartitionSlots float64

	// The remaining fields are optional. Older members' reports lack them.

	// Delay is the seconds that the member needs for the records that wait now,
	// or 0 if that is less than LeastDelay.
	Delay float64
	// Burst is the longest delay that the member has recently cleared without
	// help, or 0 if that is less than LeastDelay.
	Burst float64
	// Throughput is the records that the member finishes per second. It is set
	// only with a Delay, as it otherwise equals the arrivals.
	Throughput float64
	// Failing says that the member's calls fail, or that records are held up.
	Failing bool
	// Unmeasured says that many of the partition's records could not be timed.
	// Cost is then a guess, or 0.
	Unmeasured bool
	Gauge      GaugeState // set only for the group's first partition

	// Idle says that the partition has next to no work, and that its writer
	// will announce a change of that in IdleSum. Readers can thus skip the
	// report.
	Idle bool
	// IdleSum is a checksum of the partitions whose reports the writer has
	// stored as Idle. It is set only in the report of the writer's first
	// partition.
	IdleSum uint64
}

// Work returns the seconds of handler time needed for one second of incoming
// records.
func (r *Report) Work() float64 { return min(r.Arrivals*r.Cost, maxValue) }

// Backlog returns the handler seconds needed for the waiting records.
func (r *Report) Backlog() float64 { return min(r.Waiting*r.Cost, maxValue) }

// Member returns the load signals of the report's writer.
func (r *Report) Member() Member {
	return Member{
		Speed: min(r.Slots/r.Slowness, maxValue), PartitionSpeed: min(r.PartitionSlots/r.Slowness, maxValue),
		Slowdown: r.Slowdown, Delay: r.Delay, Burst: r.Burst,
	}
}

func (r *Report) numbers() []*float64 {
	return []*float64{&r.Arrivals, &r.Cost, &r.Waiting, &r.Slowness, &r.Slowdown, &r.Slots, &r.PartitionSlots}
}

// An option is an optional field. It is written as its name, and with "=" and a
// value unless it is a flag.
type option struct {
	name   string
	number *float64
	flag   *bool
	hex    *uint64
}

func (r *Report) options() [12]option {
	return [...]option{
		{name: "delay", number: &r.Delay},
		{name: "burst", number: &r.Burst},
		{name: "done", number: &r.Throughput},
		{name: "failing", flag: &r.Failing},
		{name: "unmeasured", flag: &r.Unmeasured},
		{name: "needed", number: &r.Gauge.Needed},
		{name: "from", number: &r.Gauge.Members},
		{name: "from-done", number: &r.Gauge.Throughput},
		{name: "up-to", number: &r.Gauge.Limit},
		{name: "vain", number: &r.Gauge.Vain},
		{name: "idle", flag: &r.Idle},
		{name: "idle-sum", hex: &r.IdleSum},
	}
}

// Encode returns the report as commit metadata.
func (r *Report) Encode() string {
	text := fmt.Appendf(nil, "%s%s %x %d", prefix, version, uint64(r.Writer), r.At.UnixMilli())
	for _, n := range r.numbers() {
		text = fmt.Appendf(text, " %.3g", min(*n, maxValue))
	}

	for _, o := range r.options() {
		switch {
		case o.flag != nil && *o.flag:
			text = fmt.Appendf(text, " %s", o.name)
		case o.number != nil && *o.number > 0:
			text = fmt.Appendf(text, " %s=%.4g", o.name, min(*o.number, maxValue))
		case o.hex != nil && *o.hex != 0:
			text = fmt.Appendf(text, " %s=%x", o.name, *o.hex)
		}
	}
	return string(text)
}

// Decode reads a report. It ignores unknown fields, which later releases may
// add.
func Decode(metadata string) (report Report, err error) {
	fields := strings.Fields(metadata)
	numbers := report.numbers()
	if len(fields) == 0 || !strings.HasPrefix(fields[0], prefix) {
		return Report{}, errors.New("it is no load report")
	}
	if v := fields[0][len(prefix):]; v != version {
		return Report{}, fmt.Errorf("format version %q is unknown", v)
	}
	if len(fields) < 3+len(numbers) {
		return Report{}, errors.New("the report is incomplete")
	}

	// The version, writer and time come first. The required numbers follow in a
	// fixed order, and then the named options.
	writer, badWriter := strconv.ParseUint(fields[1], 16, 64)
	millis, badTime := strconv.ParseInt(fields[2], 10, 64)
	if badWriter != nil || badTime != nil {
		return Report{}, errors.New("the report's writer or time is invalid")
	}
	report.Writer = Writer(writer)
	report.At = time.UnixMilli(millis)
	for i, n := range numbers {
		*n, err = parseNumber(fields[3+i])
		if err != nil {
			return Report{}, err
		}
	}
	for _, field := range fields[3+len(numbers):] {
		err = report.decodeOption(field)
		if err != nil {
			return Report{}, err
		}
	}

	// Speeds are computed from these values, and are used as divisors.
	if min(report.Slowness, report.Slowdown, report.Slots, report.PartitionSlots) < 1/maxValue {
		return Report{}, errors.New("the report's member has no speed")
	}
	return report, nil
}

func (r *Report) decodeOption(field string) (err error) {
	name, value, _ := strings.Cut(field, "=")
	for _, o := range r.options() {
		switch {
		case o.name != name:
		case o.flag != nil:
			*o.flag = true
		case o.hex != nil:
			*o.hex, err = strconv.ParseUint(value, 16, 64)
		default:
			*o.number, err = parseNumber(value)
		}
	}
	return err
}

func parseNumber(text string) (float64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(n) || n < 0 || n > maxValue {
		return 0, fmt.Errorf("%q is no valid number", text)
	}
	return n, nil
}
