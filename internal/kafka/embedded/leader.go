package embedded

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstSkipAssignment is the first version of JoinGroup that can tell a leader
// to skip the assignment.
const firstSkipAssignment = 9

// leaderRestarts makes a static leader that restarts in a stable group follow,
// as in Kafka. Below [firstSkipAssignment], Kafka names the former member id as
// the leader, so that the client computes no assignment that would be ignored.
// kfake names the new id. It has no hook for responses, so they are corrected
// on the connection.
type leaderRestarts struct {
	listen func(network, address string) (net.Listener, error)

	mu           sync.Mutex
	predecessors map[instance]predecessor
}

// A predecessor is a static member as it was before its latest restart.
type predecessor struct {
	memberID   string
	generation int32
}

// watch records the predecessor of each static member that restarts.
func (r *leaderRestarts) watch(fake *kfake.Cluster) {
	fake.ControlKey(kmsg.JoinGroup.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		if join, ok := request.(*kmsg.JoinGroupRequest); ok && mayBeRestart(join) {
			r.record(instance{join.Group, *join.InstanceID}, fake.GroupInfo(join.Group))
		}
		return nil, nil, false
	})
}

// mayBeRestart reports whether join is a static member's first request, in a
// version whose response may need the correction.
func mayBeRestart(join *kmsg.JoinGroupRequest) bool {
	return join.InstanceID != nil && join.MemberID == "" && join.Version < firstSkipAssignment
}

func (r *leaderRestarts) record(key instance, group *kfake.GroupInfo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.predecessors, key)
	if group == nil {
		return
	}

	for _, member := range group.Members {
		if member.InstanceID != nil && *member.InstanceID == key.id {
			r.predecessors[key] = predecessor{memberID: member.MemberID, generation: group.Epoch}
		}
	}
}

// correct returns the frame that Kafka would send in response to join, given
// the one from kfake.
func (r *leaderRestarts) correct(join *kmsg.JoinGroupRequest, frame []byte) []byte {
	r.mu.Lock()
	former, ok := r.predecessors[instance{join.Group, *join.InstanceID}]
	r.mu.Unlock()
	if !ok {
		return frame
	}

	header := 8 // the size and the correlation id
	if join.IsFlexible() {
		header++ // no tagged fields
	}
	response := kmsg.JoinGroupResponse{Version: join.Version}
	err := response.ReadFrom(frame[header:])
	if err != nil || response.Generation != former.generation || response.LeaderID != response.MemberID {
		return frame
	}

	response.LeaderID = former.memberID
	response.Members = nil
	corrected := response.AppendTo(bytes.Clone(frame[:header]))
	binary.BigEndian.PutUint32(corrected, uint32(len(corrected)-4))
	return corrected
}

// listener opens a broker's listener, whose connections correct the responses.
func (r *leaderRestarts) listener(network, address string) (net.Listener, error) {
	listener, err := r.listen(network, address)
	if err != nil {
		return nil, err
	}
	return &correctingListener{Listener: listener, restarts: r}, nil
}

type correctingListener struct {
	net.Listener
	restarts *leaderRestarts
}

func (l *correctingListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &correctingConn{Conn: accepted, restarts: l.restarts}, nil
}

// A correctingConn is a broker's end of a connection.
type correctingConn struct {
	net.Conn
	restarts *leaderRestarts
	unread   bytes.Buffer // the rest of the current request
	joins    sync.Map     // unanswered requests that may be restarts, by correlation id
}

func (c *correctingConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		if err := c.readRequest(); err != nil {
			return 0, err
		}
	}
	return c.unread.Read(p)
}

// readRequest buffers the next request, and notes it if it may be a restart.
func (c *correctingConn) readRequest() error {
	if _, err := io.CopyN(&c.unread, c.Conn, 4); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(c.unread.Bytes())
	if _, err := io.CopyN(&c.unread, c.Conn, int64(size)); err != nil {
		return err
	}

	reader := kbin.Reader{Src: c.unread.Bytes()[4:]}
	if reader.Int16() != kmsg.JoinGroup.Int16() {
		return nil
	}
	join := &kmsg.JoinGroupRequest{Version: reader.Int16()}
	correlationID := reader.Uint32()
	reader.NullableString() // the client id
	if join.IsFlexible() {
		kmsg.SkipTags(&reader)
	}

	if join.ReadFrom(reader.Src) == nil && mayBeRestart(join) {
		c.joins.Store(correlationID, join)
	}
	return nil
}

// Write relies on kfake writing each response in one call.
func (c *correctingConn) Write(frame []byte) (int, error) {
	correlationID := binary.BigEndian.Uint32(frame[4:])
	noted, _ := c.joins.LoadAndDelete(correlationID)
	join, ok := noted.(*kmsg.JoinGroupRequest)
	if !ok {
		return c.Conn.Write(frame)
	}

	if _, err := c.Conn.Write(c.restarts.correct(join, frame)); err != nil {
		return 0, err
	}
	return len(frame), nil
}

// staticJoins lets a static member restart without a rebalance, as in Kafka.
// kfake rebalances if the member's metadata has changed, and it nearly always
// has: a new process owns no partitions and has no generation.
type staticJoins struct {
	mu sync.Mutex
	// joins has each instance's requests since its last restart. kfake keeps
	// one of them as the member's state.
	joins map[instance][]*kmsg.JoinGroupRequest
}

type instance struct{ group, id string }

func keepGenerationOnRestart(fake *kfake.Cluster) {
	s := &staticJoins{joins: map[instance][]*kmsg.JoinGroupRequest{}}
	fake.ControlKey(kmsg.JoinGroup.Int16(), s.joining)
}

// joining gives a restarted member's metadata to its predecessor, just before
// kfake compares the two.
func (s *staticJoins) joining(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // as the fake wants it
	join, ok := r.(*kmsg.JoinGroupRequest)
	if !ok || join.InstanceID == nil {
		return nil, nil, false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	key := instance{join.Group, *join.InstanceID}
	if join.MemberID == "" {
		for _, earlier := range s.joins[key] {
			if slices.EqualFunc(earlier.Protocols, join.Protocols, sameName) {
				earlier.Protocols = join.Protocols
			}
		}
		delete(s.joins, key)
	}
	s.joins[key] = append(s.joins[key], join)
	return nil, nil, false
}

func sameName(a, b kmsg.JoinGroupRequestProtocol) bool { return a.Name == b.Name }
