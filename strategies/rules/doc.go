// Package rules assigns partitions by declarative rules. Expressions define
// which members are eligible for a partition, partition weights, member
// capacities and preferences, and which partitions stay together or apart. See
// docs/assign/write-rules.md for a guide, and docs/reference/rules.md for the
// variables and functions. This comment specifies the details.
//
// # Terms
//
//   - A rule is one expression, named after its field in the rules file, such
//     as eligible or weight.
//   - The constraints are the rules eligible, together and limit. A fallback,
//     the assignor that takes over when an assignment fails, obeys them too.
//   - A together set consists of the partitions for which together has the same
//     value. They go to one member.
//   - A class consists of the partitions of one topic for which spread has the
//     same value. They are spread evenly over the members.
//   - A signal is a measured value of a partition or a member, such as lag.
//   - A draining member is giving up its partitions, as it does during
//     shutdown.
//
// # Missing values
//
// A missing label reads as "", unless the expression tests for nil:
//
//	Expression                       Label is missing   Label is ""
//	member.labels.tier == ""         true               true
//	member.labels.tier != "gold"     true               true
//	member.labels.tier == nil        true               false
//	"tier" not in member.labels      true               false
//	member.labels.tier ?? "bronze"   "bronze"           ""
//
// In the same way, a missing signal reads as 0. The exceptions are weight, the
// constraints and spread, each of which has a section below. Also:
//
//   - ?? and == nil detect a missing signal too, and an index out of range, and
//     an unknown value such as member.rack.
//   - member.labels?.tier is the same as member.labels.tier. list?.[3] is nil
//     if the index is out of range.
//   - A missing label is still missing when it is an element of a list. After
//     map or filter, # == nil is true for a missing label, and false for a
//     label that is "".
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
//     2³¹ − 1. The result is the first 31 bits of the SHA-256 of the text or
//     the decimal digits, so it is the same in every process and release.
//
// # Refused expressions
//
// The following expressions are valid in expr, but do not do what they appear
// to do. Loading one fails, and the error shows what to write instead.
//
//   - "a; b" evaluates to b alone.
//   - "eligible: ! (a)" negates nothing, because YAML drops the !.
//   - "n // 2" and "12 // n" do not divide, because // begins a comment. A
//     comment is refused only if its text could be a divisor. A date is always
//     accepted as a comment. After a number, so is a calculation with
//     constants, or a word that let does not declare.
//   - Outside a | block, YAML joins lines. A // comment is refused if it would
//     swallow the next line of code.
//   - partition.number / 2 is 0, 0.5, 1 and so on, not a whole number. It is
//     refused in together and spread, and beside ==, != or in.
//   - partition.lag, partition.rate or partition.number alone in spread would
//     put almost every partition into a class of its own.
//   - A condition in together also puts all partitions for which it is false
//     into one set. A condition is accepted only if it plainly means two sets:
//     a boolean field, n % 2 == 0 or n < count / 2.
//   - A value of together that does not read partition, such as false or 2,
//     puts all partitions into one set. If you want that, write true, 0, 1, a
//     string or group.name.
//   - In matches "\borders\b", each \b is a backspace, not a word boundary.
//   - n in [3-5] means n in [-2].
//   - group.members_with["zone"] is always empty, because the keys have the
//     form "name=value".
//   - n ^ 1 is a power, not an exclusive or. It is accepted only in a rule that
//     returns a number, and only if n is not the partition's number.
//
// # Sizes, durations and versions
//
// Labels are compared as text. As text, "8Gi" is greater than "16Gi", "2m" is
// less than "30s", and "v1.9" is greater than "v1.10". So when a rule compares
// two sizes, durations or versions, the assignor also compares their values. If
// the two results differ, the rule fails. If both operands are literals, the
// rules do not even load. IDs, hosts, racks and topics are names, so they are
// always compared as text, without this check.
//
// The check takes 1.9 and 1.10 for decimal numbers, unless the name of an
// operand contains the word "version", "ver" or "release". The meaning of the
// suffix m depends on the other operand. Beside a plain number it is a
// thousandth, as for CPUs. Beside a size it is a megabyte, and beside a
// duration it is a minute.
//
// # Missing signals in weight
//
// If weight needs a signal that any subscribed topic lacks, every partition of
// every topic weighs 1. The reason is that mixing measured and guessed weights
// would overload the owners of the partitions whose weights were guessed.
//
// Only partition.lag has a substitute. If no topic has a measured lag, and the
// group's topics have weights, partition.lag reads those weights.
//
// # Missing signals in constraints
//
// The rules eligible, together and limit never read a missing signal as 0. If
// one of them reads a missing signal without a default or a test for nil, the
// rule fails for that member or partition. The assignor then allows nothing new
// there, as "Errors during evaluation" describes for a fallback. The assignment
// as a whole does not fail, and the other rules still apply.
//
// This holds for partition.lag and for the entries of partition.signals and
// member.signals. It does not hold for partition.rate, partition.active and the
// uptimes, which have defaults. A rule does not fail because of a signal that
// &&, || or ?: keeps it from reading.
//
// # Missing signals in spread
//
// The rule spread never assumes a value for a missing signal, not even for
// partition.active or partition.rate. If it reads a missing signal without a
// default or a test for nil, the partition's class is unknown. Such a partition
// moves if its owner leaves, drains or may no longer own it. Otherwise it moves
// only to a member that has nothing of the topic, and that member takes all its
// partitions of the topic from one owner. The other partitions are spread as
// usual, and [strategy.Assignment.Stopped] names the cause.
//
// # Estimates
//
// If only a part of a topic is measured, the group leader gives the other
// partitions the topic's mean; see [strategy.SignalEstimated]. The constraints
// and spread treat that estimate as a missing signal, for those partitions
// alone. The other rules read it. Every rule reads the estimates of the load
// signals, because only an owner can measure those.
//
// # Options
//
// max_moves does not limit the moves that are necessary: those off a draining
// member, and those that make room within a limit. A member that stops first
// drains and then leaves. That takes two rebalances, each of which may move up
// to max_moves other partitions.
//
// With spread, locality, per_topic or host, it is an error to set max_moves, or
// a tolerance or hysteresis above 0.
//
// # Errors during evaluation
//
// These problems fail the assignment, with an error that names the member and
// partition:
//
//   - division or % by zero, overflow, or a non-finite result anywhere in an
//     expression;
//   - int or float of a non-numeric string;
//   - a misleading comparison: sizes, durations or versions whose order as text
//     gives the wrong result, or a fraction such as 1.5 that is tested against
//     a range such as 1..2, which has only whole numbers;
//   - an index out of range, or a result outside the field's range.
//
// The assignment does not fail if a rule fails only for a member or partition
// that eligible excludes.
//
// After a failed assignment, a fallback evaluates the constraints. Where a
// constraint fails, the fallback allows nothing new:
//
//   - If eligible fails, the member may keep the partition if it owns it, but
//     cannot get it otherwise.
//   - If limit fails, the member gets no more partitions than it has.
//   - If together fails, the partition stays with its owner, or stays
//     unassigned if it has no owner.
//
// A misleading comparison is treated differently. A fallback, and the sticky
// assignor's Within option, apply such a constraint as written and log a
// warning. All members may share a label, so allowing nothing new could leave
// the whole group's partitions unread after a deploy.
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
//     default 500 million. Once either limit is exceeded, all later evaluations
//     in that assignment fail too. Evaluation also stops at the assignment's
//     deadline.
//   - Functions that could exhaust memory or are not deterministic, such as
//     repeat, reduce and now, are unavailable.
package rules
