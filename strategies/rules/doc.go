// Package rules assigns partitions by declarative rules. Expressions define
// which members are eligible for a partition, partition weights, member
// capacities and preferences, and which partitions stay together or apart. See
// docs/assign/write-rules.md for a guide.
//
// # Missing values
//
// A missing label reads as "", and outside the constraints and spread a missing
// signal reads as 0, unless the expression tests for nil:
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
//   - Text keeps its absence in a list: after map or filter, # == nil is true
//     for a missing label, and false for one that is "".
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
//     strings are compared byte by byte; but see "Sizes, durations and
//     versions".
//   - len, indexOf, lastIndexOf and slices such as partition.topic[0:2] count
//     characters.
//   - hash(value) turns a string or an integer into an integer from 0 to
//     2³¹ − 1. It is the first 31 bits of the SHA-256 of the text or the
//     decimal digits, so it is the same in every process and release.
//
// # Refused expressions
//
// These are valid in expr, but would do otherwise than they read. Loading them
// fails with the spelling that works:
//
//   - "a; b", which means b alone.
//   - "eligible: ! (a)", in which YAML drops the !.
//   - "n // 2" or "12 // n", if what follows // could be a divisor. A date is a
//     comment. So is a word or a constant calculation after a number, unless
//     let declares that word.
//   - A // comment outside a | block, if YAML joins the next line of code to it.
//   - partition.number / 2 in together or spread, or beside ==, != or in. It is
//     0, 0.5, 1 and so on.
//   - partition.lag, partition.rate or partition.number alone in spread, which
//     would make a class of almost every partition.
//   - A condition in together, which also joins all partitions for which it is
//     false. A field, n % 2 == 0 and n < count / 2 read as two sets, and load.
//   - A value of together that does not read partition, such as false or 2. To
//     make one set of all partitions, write true, 0, 1, a text or group.name.
//   - matches "\borders\b", in which each \b is a backspace.
//   - n in [3-5], which means n in [-2].
//   - group.members_with["zone"], which is always empty. A key is "name=value".
//   - n ^ 1, which is a power, unless it is part of a numeric rule and n is not
//     the partition's number.
//
// # Sizes, durations and versions
//
// As text, "8Gi" is greater than "16Gi", "2m" is less than "30s", and "v1.9" is
// greater than "v1.10". A rule fails if such values would give it another
// result than their text does. If both are literals, the rules do not load.
// Ids, hosts, racks and topics are names, and are always compared as text.
//
// 1.9 and 1.10 are decimals, unless an operand's name has the word "version",
// "ver" or "release". The suffix m means a thousandth beside a plain number, as
// for CPUs, a megabyte beside a size, and a minute beside a duration.
//
// # Missing signals in weight
//
// If weight needs a signal that any subscribed topic lacks, every partition
// weighs 1. Mixing measured and guessed weights would overload the owners of
// the guessed partitions. Only partition.lag falls back to the group's weights,
// if it has any.
//
// # Missing signals in constraints
//
// The rules eligible, together and limit never read a missing signal as 0. If
// one of them reads such a signal without a default or a test for nil, it has
// failed for that member or partition, and allows nothing new there; see "Errors
// during evaluation". The assignment does not fail, and the other rules still
// apply. This holds for partition.lag, partition.rate and the entries of
// partition.signals and member.signals. A read that &&, || or ?: skips does not
// count.
//
// # Missing signals in spread
//
// The rule spread assumes no value either, not even for partition.active or
// partition.rate. If it reads a missing one without a default or a test for nil,
// the partition's class is not known. Such a partition moves only if its owner
// leaves, drains or may no longer own it. The other partitions are spread as
// usual, and [strategy.Assignment.Stopped] names the cause. If only some brokers
// fail to respond, the leader gives their partitions the topic's average lag and
// rate; see [strategy.Signals]. The rule then takes that average as measured.
//
// # Options
//
// Partitions that must move, off a draining member or to make room within a
// limit, do not count for max_moves. A member that stops drains before it leaves,
// and each of the two rebalances may move up to max_moves.
//
// With spread, locality, per_topic or host, it is an error to set max_moves, or
// a tolerance or hysteresis above 0.
//
// # Errors during evaluation
//
// These fail the assignment, with an error that names the member and partition:
//
//   - division or % by zero, overflow, or a non-finite result anywhere in an
//     expression;
//   - int or float of a non-numeric string;
//   - a result that is wrong because sizes, durations or versions compare as
//     text, or because a range such as 1..2 has no fraction such as 1.5;
//   - an index out of range, or a result outside the field's range.
//
// A rule may fail without harm for a member or partition that eligible
// excludes. If a constraint fails, a fallback allows nothing new:
//
//   - eligible: the member may keep the partition, but cannot get it.
//   - limit: the member gets no more partitions than it has.
//   - together: the partition stays with its owner, or without one.
//
// A wrong comparison or range is the exception. A fallback and sticky's Within
// apply such a constraint as written, and log a warning.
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
//     Past either limit, all later evaluations fail too.
//   - Functions that could exhaust memory or are not deterministic, such as
//     repeat, reduce and now, are unavailable.
package rules
