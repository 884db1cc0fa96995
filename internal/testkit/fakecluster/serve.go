package fakecluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// maxVersions lists the requests that brokers serve, with their highest
// versions.
var maxVersions = map[kmsg.Key]struct{ newest, kafka24 int16 }{
	kmsg.Fetch:                {18, 11},
	kmsg.ListOffsets:          {10, 5},
	kmsg.Metadata:             {13, 9},
	kmsg.OffsetCommit:         {10, 8},
	kmsg.OffsetFetch:          {10, 6},
	kmsg.FindCoordinator:      {6, 3},
	kmsg.JoinGroup:            {9, 6},
	kmsg.Heartbeat:            {4, 4},
	kmsg.LeaveGroup:           {5, 4},
	kmsg.SyncGroup:            {5, 4},
	kmsg.DescribeGroups:       {6, 5},
	kmsg.ApiVersions:          {4, 3},
	kmsg.OffsetForLeaderEpoch: {4, 3},

	kmsg.Produce:            {9, 8},
	kmsg.AddPartitionsToTxn: {3, 1},
	kmsg.InitProducerID:     {5, 2},
	kmsg.AddOffsetsToTxn:    {4, 1},
	kmsg.TxnOffsetCommit:    {4, 2},
	kmsg.EndTxn:             {4, 1},

	kmsg.ConsumerGroupHeartbeat: {1, -1},
	kmsg.ConsumerGroupDescribe:  {1, -1},
}

// spinLimit is how many requests a client may send at one instant of virtual
// time. Only fetches advance the clock, so without this limit a retry loop that
// lacks a backoff would hang the test.
const spinLimit = 20_000

// maxVersion returns the highest version of a request, or -1 if it is unknown.
func (c *Cluster) maxVersion(key kmsg.Key) int16 {
	v, ok := maxVersions[key]
	ceiling, limited := ceilings[c.options.Service][key]
	switch {
	case !ok:
		return -1
	case limited:
		return ceiling
	case c.options.Kafka24:
		return v.kafka24
	case c.options.OffsetsByName && (key == kmsg.OffsetCommit || key == kmsg.OffsetFetch):
		return firstByID - 1
	}
	return v.newest
}

// serve handles a connection's requests one at a time, until it is closed.
func (c *Cluster) serve(conn *connection) {
	defer func() {
		defer c.lock()()
		conn.close()
		delete(c.connections, conn)
	}()

	for {
		frame, err := faultnet.ReadFrame(conn.server)
		if err != nil {
			return
		}

		reader := kbin.Reader{Src: frame}
		key := kmsg.Key(reader.Int16())
		version := reader.Int16()
		correlation := reader.Int32()
		reader.NullableString() // the client id

		// A dropped request gets no response, and its connection stays open.
		if !c.admit(conn, key, 4+len(frame)) {
			continue
		}
		response := c.respond(conn, key, version, &reader)
		if response == nil {
			return
		}
		c.send(conn, correlation, response)
		if fetch, ok := response.(*kmsg.FetchResponse); ok {
			// Kafka reads nothing from a throttled connection.
			conn.sleep(time.Duration(fetch.ThrottleMillis) * time.Millisecond)
		}
	}
}

// admit counts a request and reports whether it reaches the broker.
func (c *Cluster) admit(conn *connection, key kmsg.Key, size int) bool {
	defer c.lock()()
	cl := conn.client
	cl.traffic.Bytes += size
	conn.keys[key] = true
	conn.silent = conn.silent || slices.Contains(c.ignored, key)
	if now := time.Now(); !now.Equal(cl.instant) {
		cl.instant, cl.requests = now, 0
	}
	cl.requests++
	if cl.requests == spinLimit {
		c.t.Errorf("%s sent %d requests without a pause, the last one %s", cl.name, spinLimit, key.Name())
	}
	return !conn.silent && !cl.cut && cl.requests < spinLimit
}

// respond decodes and handles a request. If it returns nil, the caller must
// close the connection.
func (c *Cluster) respond(conn *connection, key kmsg.Key, version int16, reader *kbin.Reader) kmsg.Response {
	if version > c.maxVersion(key) {
		// A client cannot know the broker's versions before it has asked. Kafka
		// responds in version 0, which every client can decode.
		if key == kmsg.ApiVersions {
			response := c.apiVersions(0)
			response.ErrorCode = kerr.UnsupportedVersion.Code
			return response
		}
		c.t.Errorf("%s sent %s v%d, which the broker does not offer", conn.client.name, key.Name(), version)
		return nil
	}

	request := key.Request()
	request.SetVersion(version)
	if request.IsFlexible() {
		kmsg.SkipTags(reader)
	}
	if err := request.ReadFrom(reader.Src); err != nil {
		c.t.Errorf("%s sent a malformed %s v%d: %v", conn.client.name, key.Name(), version, err)
		return nil
	}

	// The test's interceptor must run without the mutex.
	fault := c.intercept(conn, request)
	defer c.lock()()
	if delay := conn.client.delays[key] + fault.Delay; delay > 0 {
		c.unlocked(func() { time.Sleep(delay) })
	}
	if c.options.OnRequest != nil {
		c.options.OnRequest(conn.client.name, key)
	}

	handle := c.handle
	if fault.Refuse {
		handle = c.refuse
	}
	response := handle(conn, request)
	if response == nil || fault.Disconnect {
		return nil
	}

	conn.silent = conn.silent || fault.Silence
	response.SetVersion(version)
	return response
}

// handle passes a request to the handler for its type. The caller must hold the
// cluster's mutex. Handlers release the mutex while they wait.
func (c *Cluster) handle(conn *connection, request kmsg.Request) kmsg.Response {
	switch r := request.(type) {
	case *kmsg.ApiVersionsRequest:
		return c.apiVersions(r.Version)
	case *kmsg.MetadataRequest:
		if conn.retired || c.retired {
			return &kmsg.MetadataResponse{ErrorCode: kerr.RebootstrapRequired.Code}
		}
		response := conn.broker.metadata(cmp.Or(conn.client.stale, conn.broker.view()), r)
		for _, topic := range response.Topics {
			conn.client.traffic.Listed += len(topic.Partitions)
		}
		return response
	case *kmsg.FindCoordinatorRequest:
		host := conn.broker.view().host(coordinatorID)
		return findCoordinator(r, kmsg.FindCoordinatorResponse{NodeID: coordinatorID, Host: host, Port: port})
	case *kmsg.ListOffsetsRequest:
		return listOffsets(r, conn.broker.replica)
	case *kmsg.OffsetForLeaderEpochRequest:
		return offsetForLeaderEpoch(r, conn.broker.replica)
	case *kmsg.FetchRequest:
		return conn.broker.fetch(conn, r)
	case *kmsg.JoinGroupRequest:
		return c.joinGroup(conn, r)
	case *kmsg.SyncGroupRequest:
		return c.syncGroup(conn, r)
	case *kmsg.HeartbeatRequest:
		return c.heartbeat(conn, r)
	case *kmsg.LeaveGroupRequest:
		conn.client.traffic.Leaves++
		return c.leaveGroup(conn, r)
	case *kmsg.DescribeGroupsRequest:
		return c.describeGroups(r)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if r.MemberEpoch < 0 {
			conn.client.traffic.Leaves++
		}
		return c.consumerHeartbeat(r)
	case *kmsg.ConsumerGroupDescribeRequest:
		return c.consumerDescribe(r)
	case *kmsg.OffsetCommitRequest:
		return c.offsetCommit(conn, r)
	case *kmsg.OffsetFetchRequest:
		if conn.client.loading {
			return refuseOffsetFetch(r, kerr.CoordinatorLoadInProgress.Code)
		}
		return c.offsetFetch(conn.broker.view(), r)
	}
	return c.handleTransactional(conn, request)
}

func (c *Cluster) send(conn *connection, correlation int32, response kmsg.Response) {
	frame := faultnet.ResponseFrame(correlation, response)
	defer c.lock()()
	if !conn.silent {
		conn.client.traffic.Received += len(frame)
		_, _ = conn.server.Write(frame) // the next read notices a closed connection
	}
}

func (c *Cluster) apiVersions(version int16) *kmsg.ApiVersionsResponse {
	response := kmsg.NewPtrApiVersionsResponse()
	response.Version = version
	for _, key := range slices.Sorted(maps.Keys(maxVersions)) {
		if v := c.maxVersion(key); v >= 0 {
			api := kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: v}
			response.ApiKeys = append(response.ApiKeys, api)
		}
	}
	return response
}
