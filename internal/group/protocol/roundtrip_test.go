package protocol

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategy"
)

var (
	topicNames  = rapid.StringMatching(`[a-zA-Z0-9._-]{0,12}`)
	generations = rapid.Int32Min(-1)
	userBytes   = rapid.OneOf(rapid.Just([]byte(nil)), rapid.SliceOfN(rapid.Byte(), 0, 40))
)

// partitionLists generates canonical lists: every topic has partitions, and an
// empty list is nil.
func partitionLists(t *rapid.T, label string) []strategy.TopicPartitions {
	list := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topicNames.Draw(t, "topic"), Partitions: rapid.SliceOfN(rapid.Int32(), 1, 5).Draw(t, "partitions")}
	}), 0, 5).Draw(t, label)
	if len(list) == 0 {
		return nil
	}
	return list
}

func TestSubscriptionRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := Subscription{
			Version: rapid.Int16Range(0, Newest).Draw(t, "version"), Topics: rapid.SliceOfN(topicNames, 0, 6).Draw(t, "topics"),
			UserData: userBytes.Draw(t, "user data"), Owned: partitionLists(t, "owned"), Generation: generations.Draw(t, "generation"),
			Rack: rapid.StringN(0, 5, -1).Draw(t, "rack"),
		}
		raw, err := s.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		if cap(raw) > len(raw)+16 {
			t.Errorf("%d bytes of %d are used", len(raw), cap(raw))
		}
		want := written(s)
		got, err := DecodeSubscription(raw)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v\nwant %+v", got, err, want)
		}
		if got, err := DecodeSubscription(append(raw, userBytes.Draw(t, "behind")...)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("with bytes behind it: got %+v, %v\nwant %+v", got, err, want)
		}
		cut := rapid.IntRange(1, len(raw)-1).Draw(t, "cut")
		if _, err := DecodeSubscription(raw[:cut]); err == nil && s.Version != 1 {
			t.Fatalf("%x is read without its end", raw[:cut])
		}
	})
}

// written returns the expected result of encoding and decoding s.
func written(s Subscription) Subscription {
	s.Topics = slices.Sorted(slices.Values(s.Topics))
	if s.Version < 3 {
		s.Rack = ""
	}
	if s.Version < 2 {
		s.Generation = strategy.NoGeneration
	}
	byTopic := map[string][]int32{}
	for _, tp := range s.Owned {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], tp.Partitions...)
	}
	s.Owned = nil
	if s.Version < 1 {
		return s
	}
	for topic, partitions := range byTopic {
		slices.Sort(partitions)
		s.Owned = append(s.Owned, tp(topic, partitions...))
	}
	slices.SortFunc(s.Owned, func(a, b strategy.TopicPartitions) int {
		if a.Topic < b.Topic {
			return -1
		}
		return 1
	})
	return s
}

func TestWritingChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, owned := rapid.SliceOfN(topicNames, 0, 6).Draw(t, "topics"), partitionLists(t, "owned")
		g := (&strategy.Group{Members: []strategy.Member{{Topics: topics, Owned: owned}}}).Clone()
		s := Subscription{Version: Newest, Topics: topics, Owned: owned}
		if _, err := s.AppendBinary(nil); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(topics, g.Members[0].Topics) || !reflect.DeepEqual(owned, g.Members[0].Owned) {
			t.Error("the subscription was changed")
		}
	})
}

func TestAssignmentRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := Assignment{
			Version: rapid.Int16Range(0, Newest).Draw(t, "version"), Partitions: partitionLists(t, "partitions"), UserData: userBytes.Draw(t, "user data"),
		}
		raw, err := a.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeAssignment(append(raw, userBytes.Draw(t, "behind")...)); err != nil || !reflect.DeepEqual(got, a) {
			t.Fatalf("got %+v, %v\nwant %+v", got, err, a)
		}
		if _, err := DecodeAssignment(raw[:rapid.IntRange(1, len(raw)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("read without its end")
		}
	})
}

func TestStickyRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		owned, generation := partitionLists(t, "owned"), generations.Draw(t, "generation")
		raw, err := AppendSticky(nil, owned, generation)
		if err != nil {
			t.Fatal(err)
		}
		if got, at, err := decodeSticky(raw, &pool{}); err != nil || at != generation || !reflect.DeepEqual(got, owned) {
			t.Fatalf("got %v at %d, %v", got, at, err)
		}
		if at := decodeCooperativeSticky(cooperativeStickyData(generation)); at != generation {
			t.Fatalf("generation %d", at)
		}
	})
}

func userData(t *rapid.T) UserData {
	u := UserData{
		Labels: rapid.MapOfN(rapid.StringN(1, 8, -1), rapid.StringN(0, 8, -1), 0, 6).Draw(t, "labels"), Capacity: rapid.Int32Range(0, strategy.MaxCapacity).Draw(t, "capacity"),
		Draining: rapid.Bool().Draw(t, "draining"), Releasing: partitionLists(t, "releasing"), Coming: partitionLists(t, "coming"),
		Expecting: partitionLists(t, "expecting"), Follows: rapid.Bool().Draw(t, "follows"),
		Policy:     rapid.StringN(0, 20, -1).Draw(t, "policy"),
		Watched:    rapid.Uint64().Draw(t, "watched"),
		Reassign:   rapid.Bool().Draw(t, "reassign"),
		Checksum:   rapid.Uint64().Draw(t, "heard"),
		FirstAdded: partitionLists(t, "first added"), Assignor: userBytes.Draw(t, "assignor"),
	}
	if len(u.Labels) == 0 {
		u.Labels = nil
	}
	if rapid.Bool().Draw(t, "started") {
		u.Started = time.UnixMilli(rapid.Int64Min(1).Draw(t, "since"))
	}
	if rapid.Bool().Draw(t, "baselines") {
		u.Baselines = &Baselines{Selector: rapid.Uint64().Draw(t, "selector")}
		for range rapid.IntRange(0, 5).Draw(t, "topics") {
			u.Baselines.FirstAdded = append(u.Baselines.FirstAdded, rapid.Int32Min(UnknownBaseline).Draw(t, "first"))
		}
	}
	if rapid.Bool().Draw(t, "nudge") {
		u.Nudge = address(t)
	}
	if rapid.Bool().Draw(t, "peers") {
		u.Peers = &Peers{Key: [8]byte(rapid.SliceOfN(rapid.Byte(), 8, 8).Draw(t, "key"))}
		for range rapid.IntRange(0, MaxPeers).Draw(t, "many") {
			u.Peers.Addrs = append(u.Peers.Addrs, address(t))
		}
	}
	if rapid.Bool().Draw(t, "previous") {
		u.Previous = &Previous{Generation: rapid.Int32().Draw(t, "generation"), Partitions: partitionLists(t, "partitions")}
	}
	if rapid.Bool().Draw(t, "follow-up") {
		u.FollowUp = &FollowUp{
			After: time.Duration(rapid.Int32Min(0).Draw(t, "after")) * time.Millisecond, Grace: time.Duration(rapid.Int32Min(0).Draw(t, "grace")) * time.Millisecond,
		}
	}
	return u
}

// address generates a valid nudge address.
func address(t *rapid.T) netip.AddrPort {
	ip := rapid.SampledFrom([]string{"127.0.0.1", "10.1.2.3", "192.0.2.1", "::1", "2001:db8::7"}).Draw(t, "ip")
	return netip.AddrPortFrom(netip.MustParseAddr(ip), rapid.Uint16Min(1).Draw(t, "port"))
}

func TestUserDataRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u := userData(t)
		raw, err := u.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := u.AppendBinary(nil); err != nil || !slices.Equal(again, raw) {
			t.Fatalf("written as %x and as %x, %v", raw, again, err)
		}
		if got, ok, err := DecodeUserData(append(raw, userBytes.Draw(t, "behind")...)); !ok || err != nil || !reflect.DeepEqual(got, u) {
			t.Fatalf("got %+v, %v, %v\nwant %+v", got, ok, err, u)
		}
		if _, ok, err := DecodeUserData(raw[:rapid.IntRange(1, len(raw)-1).Draw(t, "cut")]); ok && err == nil {
			t.Fatal("read without its end")
		}
	})
}

// A client that decodes subscriptions and encodes partitions itself gets what
// one with bytes gets.
func TestDecodedJoinEqualsEncoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var encoded, decoded []JoinMember
		a := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}, UserData: map[string][]byte{}}
		for i := range rapid.IntRange(1, 4).Draw(t, "members") {
			envelope := userData(t)
			s := Subscription{
				Version: Newest, Topics: rapid.SliceOfN(topicNames, 0, 3).Draw(t, "topics"),
				Owned: partitionLists(t, "owned"), Generation: generations.Draw(t, "generation"),
			}
			s.UserData, _ = envelope.AppendBinary(nil)
			instance := rapid.SampledFrom([]string{"", "i"}).Draw(t, "instance")
			m := JoinMember{ID: string(rune('a' + i)), InstanceID: instance}
			decoded = append(decoded, JoinMember{ID: m.ID, InstanceID: m.InstanceID, Decoded: &s})
			m.Metadata, _ = s.AppendBinary(nil)
			encoded = append(encoded, m)
			a.Members[m.ID], a.UserData[m.ID] = partitionLists(t, "assigned"), userBytes.Draw(t, "reply")
		}

		name := rapid.SampledFrom([]string{"range", StickyName, CooperativeStickyName}).Draw(t, "name")
		got, want := DecodeJoin(name, decoded), DecodeJoin(name, encoded)
		if fmt.Sprint(got.Members, got.Topics) != fmt.Sprint(want.Members, want.Topics) {
			t.Fatalf("got %+v of %q, want %+v of %q", got.Members, got.Topics, want.Members, want.Topics)
		}

		sent, err := got.EncodeAssignments(3, &a, nil)
		wantSent, wantErr := want.EncodeAssignments(3, &a, nil)
		if err != nil || wantErr != nil || !reflect.DeepEqual(sent, wantSent) {
			t.Fatalf("got the assignments %v and %v, want %v and %v", sent, err, wantSent, wantErr)
		}
		for _, m := range sent {
			if whole, _ := DecodeAssignment(m.Assignment); !reflect.DeepEqual(m.UserData, whole.UserData) {
				t.Fatalf("got the user data %#v, want %#v", m.UserData, whole.UserData)
			}
		}
	})
}
