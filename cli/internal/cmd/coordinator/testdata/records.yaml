partitions: 50
groups:
- group: billing
  hash: -109829509
  partition: 9
  cluster:
    leader:
      id: 0
      address: "ADDR"
    replicas: [0]
    in_sync: [0]
    coordinator:
      id: 0
      address: "ADDR"
    agrees: true
    listed: false
  stored:
    records:
      GroupMetadata: 1
      OffsetCommit: 3
      ShareGroupMemberMetadata: 1
    state:
      record: 3
      time: "2023-11-14T22:13:20.789Z"
      writes: 1
      deleted: false
      protocol_type: consumer
      generation: 7
      strategy: range
      leader: m1
      since: "2023-11-14T22:13:20.456Z"
      members:
      - id: m2
        client_id: ""
        host: "/10.0.0.2"
        session_timeout_ms: 45000
        rebalance_timeout_ms: 0
        topics: []
        assignment: {}
        problem: "assignment: version at byte 0: unexpected end of data"
      - id: m1
        client_id: ""
        host: "/10.0.0.1"
        session_timeout_ms: 45000
        rebalance_timeout_ms: 0
        topics:
        - orders
        assignment:
          orders: [0, 1]
    offsets:
    - topic: orders
      partition: 0
      record: 1
      writes: 1
      deleted: false
      committed: "2023-11-14T22:13:20.123Z"
      offset: 40
      leader_epoch: null
      metadata: m
    - topic: orders
      partition: 1
      record: 2
      writes: 2
      deleted: false
      committed: "2023-11-14T22:13:20.123Z"
      offset: 43
      leader_epoch: 2
      metadata: m
- group: biling
  hash: -1389018947
  partition: 47
  cluster:
    leader:
      id: 0
      address: "ADDR"
    replicas: [0]
    in_sync: [0]
    coordinator:
      id: 0
      address: "ADDR"
    agrees: true
    listed: false
  stored:
    records: {}
    state: null
    offsets: []
logs:
- partition: 9
  start: 0
  end: 8
  records: 8
  unknown:
    "key of version 99: unsupported version": 1
  malformed: 1
  misplaced: 1
  misplaced_groups:
  - coord-g2
  dropped: 0
- partition: 47
  start: 0
  end: 0
  records: 0
  unknown: {}
  malformed: 0
  misplaced: 0
  misplaced_groups: []
  dropped: 0
remarks:
- "group \"billing\" does not exist, or you are not authorized to describe it; the table shows where it would be stored"
- "group \"biling\" does not exist, or you are not authorized to describe it; the table shows where it would be stored"
- "partition 9: skipped 1 record: key of version 99: unsupported version; written by a newer Kafka version"
- "partition 9: skipped 1 record that cannot be decoded"
- "partition 9 holds 1 record of groups that map to other partitions (of 50): \"coord-g2\"; the partition count was changed, so these groups cannot find their earlier commits"
