// Package groupjson reads and writes groups and assignments as JSON, one object
// per line. [Decode] reads a group. The Append functions write groups and
// assignments in a deterministic order.
//
// A group has these fields:
//
//   - "topics": topic name to partition count (required)
//   - "members": a list of members (required)
//   - "racks": topic to a list of racks per partition
//   - "weights": topic to a number per partition
//   - "leader_racks": topic to a rack per partition
//   - "signals": signal name to topic to a number per partition
//
// A per-partition list repeats if it is shorter than the topic. A null value
// counts as absent, and unknown fields are ignored.
//
// A member needs an "id". Its optional fields are "topics", "owned" (topic to
// partition numbers), "generation", "instance", "rack", "capacity", "labels",
// "uptime" (in seconds) and "signals" (name to number). The capacity defaults
// to 1, and 0 marks a draining member.
//
// An assignor's result has "assignment" (member to topic to partition numbers)
// and "unassigned" (reason to topic to partition numbers), or only "error".
package groupjson
