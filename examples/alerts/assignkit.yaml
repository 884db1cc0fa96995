# Prometheus alerts for assignkit's consumers. List this file under rule_files.
# Each runbook_url is a path in assignkit's repository. To make them links, see
# docs/operate/monitor.md#runbook-links.
groups:
  - name: assignkit-consumers
    interval: 30s # GroupDown and PartitionsNotRead count evaluations
    rules:
      # Readers have no state "stable". They are left out, as they end by design.
      - record: group_topic_partition:assignkit_consumer_position:max
        expr: |
          max by (group, topic, partition) (assignkit_consumer_position)
          and on (group) assignkit_consumer_member_state{state="stable"}
      - record: group:assignkit_consumer_position:count
        expr: count by (group) (group_topic_partition:assignkit_consumer_position:max)
      # A member counts once if it has started or stopped, and up to twice if it has restarted.
      # Members under saramawrap report no state, so each counts at least once.
      - record: group:assignkit_consumer_starts_and_stops:1h
        expr: |
          sum by (group) (
            clamp_max(max without (reason) (resets(assignkit_consumer_rebalances_total[1h])), 2)
              and ignoring (state) assignkit_consumer_member_state{state="stable"}
              and ignoring (state) assignkit_consumer_member_state{state="stable"} offset 1h
            or clamp(max without (reason) (resets(assignkit_consumer_rebalances_total[1h])), 1, 2)
          )
      - record: group_topic:assignkit_consumer_lag_records:sum
        expr: sum by (group, topic) (max by (group, topic, partition) (assignkit_consumer_lag_records))
      # The evaluations of the last 5 minutes in which a series must exist: all but five.
      # There are fewer after Prometheus itself was down.
      - record: assignkit:evaluated
        expr: vector(1)
      - record: assignkit:required_samples:5m
        expr: count_over_time(assignkit:evaluated[5m]) - 5 > 0

      # The series of dead members vanish, so this compares with the day before.
      # Silence it for a day when you retire a group.
      - alert: GroupDown
        expr: |
          max_over_time(group:assignkit_consumer_position:count[1d] offset 5m)
          unless count_over_time(group:assignkit_consumer_position:count[5m])
            >= on () group_left assignkit:required_samples:5m
          and on () assignkit:required_samples:5m
        annotations:
          summary: "No member of {{ $labels.group }} has read for most of the last 5 minutes."
          runbook_url: docs/troubleshooting.md#a-group-is-down
      # One bad record can end each owner of its partition in turn, while others read on.
      - alert: PartitionsNotRead
        expr: |
          count by (group, topic) (
            max_over_time(group_topic_partition:assignkit_consumer_position:max[1h] offset 5m)
            unless count_over_time(group_topic_partition:assignkit_consumer_position:max[5m])
              >= on () group_left assignkit:required_samples:5m
          )
          and on () assignkit:required_samples:5m
          and on (group, topic) assignkit_consumer_assigned_partitions
          unless on (group, topic) (
            assignkit_consumer_allowed_unread_partitions
            unless on (group, topic) assignkit_consumer_assigned_partitions > 0
          )
        annotations:
          summary: "{{ $labels.group }} has not read {{ $value }} partitions of {{ $labels.topic }} for most of the last 5 minutes."
          runbook_url: docs/troubleshooting.md#a-partition-is-not-read
      - alert: NobodyHasPartitions
        expr: |
          sum by (group, topic) (assignkit_consumer_assigned_partitions) == 0
          unless on (group, topic) assignkit_consumer_allowed_unread_partitions
        for: 5m
        annotations:
          summary: "No member of {{ $labels.group }} owns a partition of {{ $labels.topic }}."
          runbook_url: docs/troubleshooting.md#a-partition-is-not-read
      - alert: PartitionsUnassigned
        expr: assignkit_consumer_unassigned_partitions > 0
        for: 5m
        annotations:
          summary: "The policy of {{ $labels.group }} leaves {{ $value }} partitions without an owner."
          runbook_url: docs/troubleshooting.md#a-partition-is-not-read
      - alert: PartitionStalled
        expr: time() - assignkit_consumer_last_progress_timestamp_seconds > 5 * 60
        annotations:
          summary: "{{ $labels.group }} has made no progress in {{ $labels.topic }}-{{ $labels.partition }} for 5 minutes."
          runbook_url: docs/troubleshooting.md#a-partition-is-not-read
      - alert: PartitionNotFetched
        expr: |
          time() - assignkit_consumer_last_fetch_timestamp_seconds > 2 * 60
          and assignkit_consumer_buffered_bytes == 0
        annotations:
          summary: "{{ $labels.group }} has got no response for {{ $labels.topic }}-{{ $labels.partition }} for 2 minutes."
          runbook_url: docs/troubleshooting.md#a-partition-is-not-read
      # Put your own objective here. The age rests on the producer's clock.
      - alert: RecordsWaitTooLong
        expr: max by (group, topic) (assignkit_consumer_oldest_record_age_seconds) > 15 * 60
        for: 5m
        annotations:
          summary: "A record of {{ $labels.topic }} has waited {{ $value | humanizeDuration }} for {{ $labels.group }}."
          runbook_url: docs/troubleshooting.md#a-group-falls-behind
      - alert: LagGrows
        expr: |
          deriv(group_topic:assignkit_consumer_lag_records:sum[15m]) > 0
          and group_topic:assignkit_consumer_lag_records:sum > 10000
        for: 30m
        annotations:
          summary: "The lag of {{ $labels.group }} in {{ $labels.topic }} has grown for 30 minutes."
          runbook_url: docs/troubleshooting.md#a-group-falls-behind
      # Transaction markers can be half of all offsets.
      - alert: RecordsAreGivenUp
        expr: |
          sum by (group) (rate(assignkit_consumer_handler_failures_total{next=~"dead_letter|skip"}[5m]))
          > 0.4 * sum by (group) (clamp_min(deriv(group_topic_partition:assignkit_consumer_position:max[5m]), 0))
        for: 10m
        annotations:
          summary: "{{ $labels.group }} has dead-lettered or skipped much of its input for 10 minutes."
          runbook_url: docs/troubleshooting.md#records-are-given-up
      - alert: TrialFailed
        expr: max by (group) (assignkit_consumer_trial_failed) == 1
        for: 5m
        annotations:
          summary: "The new revision of {{ $labels.group }} has failed its trial, so its rollout has halted."
          runbook_url: docs/troubleshooting.md#a-deploy-is-slow
      - alert: MemberNotStable
        expr: assignkit_consumer_member_state{state="stable"} == 0
        for: 10m
        annotations:
          summary: "{{ $labels.instance }} has not been a stable member of {{ $labels.group }} for 10 minutes."
          runbook_url: docs/troubleshooting.md#rebalances-do-not-end
      # Each start or stop explains six rebalances. Second rounds count only under
      # saramawrap, which has no reason of its own for them.
      - alert: GroupRebalancesTooOften
        expr: |
          max by (group) (
            sum without (reason) (increase(assignkit_consumer_rebalances_total{reason!~"announced|follow_up"}[1h]))
          )
          > 10 + 6 * group:assignkit_consumer_starts_and_stops:1h
        annotations:
          summary: "{{ $labels.group }} has rebalanced more often than its deploys explain."
          runbook_url: docs/troubleshooting.md#rebalances-do-not-end
      - alert: CommitsFail
        expr: increase(assignkit_consumer_commit_failures_total[10m]) > 0
        annotations:
          summary: "Commits of {{ $labels.group }} fail on {{ $labels.instance }}."
          runbook_url: docs/troubleshooting.md#records-came-twice
      - alert: SentinelsFail
        expr: increase(assignkit_consumer_sentinel_failures_total[10m]) > 0
        annotations:
          summary: "The sentinel of {{ $labels.instance }} fails, so a crash would cost the whole session timeout."
          runbook_url: docs/troubleshooting.md#a-sentinel-fails
      - alert: PolicyRejected
        expr: assignkit_consumer_policy_rejected == 1
        for: 5m
        annotations:
          summary: "The latest rules or plugin of {{ $labels.group }} are rejected, fail or leave partitions unread on {{ $labels.instance }}."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect
      # The first failure may precede the first scrape. Rules and plugins have their own alerts.
      - alert: AssignorFails
        expr: |
          (
            increase(assignkit_consumer_assignor_failures_total[1h]) > 0
            or assignkit_consumer_assignor_failures_total > 0
              unless present_over_time(assignkit_consumer_assignor_failures_total[1h] offset 1h)
          )
          unless ignoring (version, decided) assignkit_consumer_policy_info
        annotations:
          summary: "The assignor of {{ $labels.group }} has failed on {{ $labels.instance }}, so a fallback has decided."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect
      # Only the leader measures, and another member may lead at any time.
      - alert: SignalFails
        expr: max by (group, signal) (max_over_time(assignkit_consumer_signal_failing[2m]))
        for: 10m
        annotations:
          summary: "The leader of {{ $labels.group }} has failed to measure the signal {{ $labels.signal }} for about 10 minutes."
          runbook_url: docs/troubleshooting.md#a-signal-fails
      - alert: AssignorReplaced
        expr: assignkit_consumer_assignor_replaced == 1
        annotations:
          summary: "The broker assigns the partitions of {{ $labels.group }}, and ignores your assignor."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect

  - name: assignkit-plugins
    rules:
      # After a refused reload, the old version still decides.
      - alert: PluginFails
        expr: sum by (plugin, cause) (increase(assignkit_plugin_failures_total{cause!="refused"}[15m])) > 2
        annotations:
          summary: "The plugin {{ $labels.plugin }} fails, so a fallback assignor decides."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect
      - alert: PluginRefused
        expr: increase(assignkit_plugin_failures_total{cause="refused"}[15m]) > 0
        annotations:
          summary: "The executable of the plugin {{ $labels.plugin }} is refused on {{ $labels.instance }}."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect
      - alert: PluginVersionsDiffer
        expr: count by (plugin) (count by (plugin, version) (assignkit_plugin_info)) > 1
        for: 1h
        annotations:
          summary: "Members have run different versions of the plugin {{ $labels.plugin }} for an hour."
          runbook_url: docs/troubleshooting.md#the-policy-is-not-in-effect
