// Package rules assigns partitions by declarative rules. Expressions define
// which members are eligible for a partition, partition weights, member
// capacities and preferences, and which partitions stay together. See
// docs/assign/write-rules.md for a guide.
//
// # Missing values
//
// A missing label reads as "" and a missing signal as 0, unless the expression
// tests for nil:
//
//	Expression                       Label is missing   Label is ""
//	member.labels.tier == ""         true               true
//	member.labels.tier != "gold"     true               true
//	member.labels.tier == nil        true               false
//	"tier" not in member.labels      true               false
//	member.labels.tier ?? "bronze"   "bronze"           ""
//
// Further rules apply:
//
//   - ?? and == nil also detect a missing signal, an index out of range and an
//     unknown value such as member.rack.
//   - member.labels?.tier is the same as member.labels.tier. list?.[3] is nil
//     if the index is out of range.
//   - Put ?? directly after the value, as in lower(member.labels.tier ?? "x").
//     Putting it after the call is an error.
//   - first, last, find, min and max return nil if there is no such element.
//     sum, mean and median return 0 for an empty list.
//
// # Numbers and strings
//
//   - 7 / 2 is 3.5. % takes integers, and its result has the sign of the left
//     operand.
//   - < and > compare two numeric strings by value ("16" > "4"). All other
//     strings, including versions, are compared byte by byte.
//   - len, indexOf, lastIndexOf and slices such as partition.topic[0:2] count
//     characters.
//   - hash(value) turns a string or an integer into an integer from 0 to
//     2³¹ − 1. It is the first 31 bits of the SHA-256 of the text or the
//     decimal digits, so it is the same in every process and release.
//
// # Errors during evaluation
//
// These fail the assignment, with an error that names the member and partition:
//
//   - division or % by zero, overflow, or a non-finite result anywhere in an
//     expression;
//   - int or float of a non-numeric string;
//   - an index out of range, or a result outside the field's range.
//
// A rule may fail without harm for a member or partition that eligible
// excludes. If a constraint fails, a fallback allows nothing new:
//
//   - eligible: the member may keep the partition, but cannot get it.
//   - limit: the member gets no more partitions than it has.
//   - together: the partition stays with its owner, or without one.
//
// # Limits
//
//   - A file has at most 64 KiB, and no YAML aliases.
//   - An expression has at most 4 KiB, 1,500 nodes and 64 levels of brackets.
//   - A concatenated string has at most 4 KiB.
//   - A regular expression is a literal of bounded size.
//   - A range is allowed only after "in".
//   - List elements are numbers, strings and booleans.
//   - One evaluation takes at most 5 million steps, and one assignment by
//     default 500 million. Evaluation also stops at the assignment's deadline.
//   - Functions that could exhaust memory or are not deterministic, such as
//     repeat, reduce and now, are unavailable.
package rules
