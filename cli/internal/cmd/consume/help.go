package consume

const longHelp = `Join a consumer group with any strategy, and print its records and rebalances.
The command is a real member, so it takes partitions from the others. It commits
the records that it prints, unless you pass --commit none.

The exit code is 2 if other clients use the group and --commit is not given,
because they would skip the printed records. To look at their records, use
--partition.

The exit code of a member is 0 after an interrupt or --count records. It first
hands its partitions over and leaves the group. A second interrupt ends it at
once.

If the reader of a pipe exits, as head does, the member leaves at its next write
and exits with 141. It has committed all records that it wrote to the pipe, even
those that the reader did not take. To commit exactly N records, use --count N.

Other clients use a group if a member's client ID is not the default, or if the
group is empty and this command has not marked all its offsets. It marks them
when it gives partitions up, so after a kill it needs --commit too.

The command reports when partitions are assigned, revoked or lost. The JSON
formats are in docs/reference/formats.md.

--on-assign, --on-revoke and --on-lost run a shell command and wait for it. The
command receives the partitions as JSON on standard input, and its output goes
to standard error. For example, --on-revoke 'sleep 3' imitates a member that
revokes slowly. The shell command does not inherit $ASSIGNKIT_SASL_PASSWORD.

--on-prepare warms up for a partition that is to move here, while its owner
keeps consuming. It runs once for each partition, several at a time, and the
partition moves when it ends. If the move is called off, the command is killed
and --on-discard runs. A partition without an owner is assigned unprepared.

--group-protocol consumer joins with the protocol of KIP-848, which needs Kafka
4.0. The broker then assigns the partitions, so --strategy, --label, --capacity
and --explain are refused. A move waits for --hand-over-after, and not for
--on-prepare; on an interrupt it waits for a third of --close-timeout.
The broker sets the heartbeat interval, which --heartbeat can only shorten. It
also sets the session timeout: --session-timeout only says when this member
gives up its partitions.

With --revision, the first member of a new revision takes its ordinary share.
Each further one waits for a member of another revision to stop, and takes over
its partitions. It waits for at most --close-timeout, and an interrupted member
waits a third of that for a successor. This needs dynamic, cooperative members
of a classic group.

After each rebalance, --explain prints why a partition went to its owner. Only
the group leader knows the reason, so other members print the leader's ID
instead. '--explain moved' covers the first ten partitions that changed owner.

--partition reads specific partitions without joining a group. It commits
nothing and does not affect other consumers. With --to, the command exits with 0
once every partition has reached the given position. If you interrupt it before
then, the exit code is 130.

If a strategy is a plugin, SIGHUP reloads the lock files. Each plugin whose lock
entry has changed is then upgraded. If the new version fails to start, the old
version stays in use. An edited rules file needs no signal. If this member
leads, it starts a rebalance when the new rules or plugin would move partitions.`

const examples = `  assignctl consume --brokers embedded --group mine --topics orders --count 3
  assignctl consume --brokers localhost:9092 --group mine --topics orders \
    --strategy 'sticky?cooperative' --on-revoke 'jq .partitions' -o json
  assignctl consume --brokers embedded --group mine --topics orders --count 1 \
    --explain moved --explain orders:3
  assignctl consume --brokers embedded --partition orders:3 --from 5 --to 8
  assignctl consume --brokers localhost:9092 --partition orders:0-3,7 \
    --from 2026-01-31T12:00:00Z --to 10m -o json`
