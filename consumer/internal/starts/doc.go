// Package starts decides where a partition without a committed offset starts.
//
// # Terms
//
//   - A start offset, or start for short, is where a partition without a
//     committed offset begins.
//   - An original partition is one that its topic had when the group
//     subscribed. It uses the configured start.
//   - An added partition appeared after the group subscribed. It starts at its
//     first offset.
//   - A topic's baseline is its first added partition, as a member knows it.
//   - To resolve a start is to turn it into an offset. The partition's owner
//     does that before it stores the start.
//   - To store a start is to commit it, so that later owners use the same one.
//     A stored start is an ordinary commit, with a tag as its metadata.
//   - An override is a start that the application has set.
//   - The reader is a partition's own fetch. It looks up the end of the log if
//     [Options.ReaderFindsEnd] is set.
//
// # Invariants
//
// Kafka does not record which partitions are original and which were added, so
// the package keeps these invariants:
//
//  1. A member fetches the group's offsets of a topic before it subscribes to
//     it ([Tracker.Unchecked]). Commits that it finds are thus not those of
//     members that started with it, while it owned the other partitions.
//  2. Knowledge beats a guess. A member knows of added partitions from its own
//     metadata, from other members or from stored starts. Only if it found
//     commits at first, and no running member knows better, does it guess that
//     the other partitions were added. It logs that guess.
//  3. What any running member knows reaches the owner. Each classic member
//     reports it when it joins ([Tracker.Baselines]), and the leader only
//     relays it ([Tracker.Share]). The consumer protocol carries no reports, so
//     a new member lets running ones go first ([Tracker.Unstarted]). A member
//     that stops stores what it knows ([Tracker.StoreAfterLeaving]).
//  4. A start never replaces a commit. Every write follows a fetch that found
//     none, under the protection of package commitguard. Only the owner stores
//     a start that can skip records. Others store at most a first offset.
//  5. A start is resolved once, and stored before a record is delivered. One
//     that is due and not stored is a failed commit ([Tracker.Due]).
//  6. A stored start is an ordinary offset. Its tag only hides it from the
//     application, and names the first added partition.
//
// An application that commits by itself may never commit, and then expects the
// configured start after each restart. That start is therefore due only once
// the application has committed an offset of the topic, or has shown in another
// way that it resumes ([Tracker.Resumes]). Other members learn that from the
// stored starts.
//
// A member that stands in for Sarama's consumer group differs in two ways; see
// [Options.NoGuessing] and [Options.ReaderFindsEnd].
//
// # Reasons
//
// A stored start is hidden from OnAssign. An application that chooses its own
// start for a partition without a commit would otherwise lose that choice in a
// crash. Only the owner stores a start that can skip records: to other members,
// an owner that reads a backlog without committing looks like a dead one. Later
// commits carry no tag, which would reach the application's metadata in older
// members.
//
// Every member looks up every start, and reports what is new. A leader that did
// so for all would take that knowledge with it when it dies. The leader only
// relays each topic's lowest baseline.
package starts
