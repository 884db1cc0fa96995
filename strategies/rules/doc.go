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
// # Misleading expressions
//
// These load, but cause a doubt in a preview. A member warns once for each
// version of the file.
//
//   - "a; b" means b alone. Write a && b.
//   - In "eligible: ! (a)", YAML drops the !. Write not (a).
//   - "n // 2" is n, and a comment. Write int(n / 2).
//   - Outside a | block, YAML joins lines, so a // comment includes the next
//     line. Write /* note */.
//   - partition.number / 2 is 0, 0.5, 1 and so on. In together, or before ==,
//     != or in, write int(partition.number / 2).
//   - A condition in together makes two sets, so all other partitions share an
//     owner too. If you want that, write condition ? 1 : 0. To keep only the
//     matching partitions together, write
//     condition ? "unit" : partition.topic + "/" + string(partition.number).
//   - A value of together that does not read partition, such as false, makes
//     one set of all partitions. If you want that, write 0 * partition.number.
//   - The range 1..2 has only 1 and 2, so 1.5 is not in it. Write x >= 1 && x
//     <= 2. This is a doubt only when an actual value is a fraction between the
//     bounds.
//   - n in [3-5] means n in [-2]. Write n in 3..5, which includes 5.
//   - n ^ 1 is n to the power of 1. Write n + 1 - n % 2 * 2.
//   - x >= "16Gi" is true for 8Gi. Write float(trimSuffix(x, "Gi")) >= 16.
//   - x >= "1.10" is true for 1.9. Within one major version, write int(split(x,
//     ".")[1]) >= 10.
//
// Sizes and versions cause a doubt only when two actual values compare in the
// wrong order. 1.9 and 1.12 pass as decimals, unless the expression contains
// the word "version". The suffix m means a thousandth beside a plain number, as
// for CPUs. It means a megabyte beside a unit, as in the JVM's 4096m and 2g.
//
// # Missing signals in weight
//
// If weight needs a signal that any subscribed topic lacks, every partition
// weighs 1. Mixing measured and guessed weights would overload the owners of
// the guessed partitions. Only partition.lag falls back to the group's weights,
// if it has any.
//
// # Options
//
// Partitions that must move, off a draining member or to make room within a
// limit, do not count for max_moves. A live member drains before it leaves, and
// that extra rebalance may move up to max_moves more than a preview shows.
//
// With locality, per_topic or host, it is an error to set max_moves, or a
// tolerance or hysteresis above 0.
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
