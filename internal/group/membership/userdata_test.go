package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// dataWait is Config.UserData in these tests.
const dataWait = 2 * time.Second

// userData returns an input with the data of assignor c.
func userData(text string) UserData { return UserData{ByName: map[string][]byte{"c": []byte(text)}} }

// changingData is like userData, for data that may change between assignments.
func changingData(text string) UserData {
	in := userData(text)
	in.Changing = true
	return in
}

// wantJoinWithData wants a JoinGroup with this data of assignor c, and no
// request for a refresh. The text "nothing" stands for nil.
func (r *rig) wantJoinWithData(want string) {
	r.t.Helper()
	got := "nothing"
	if data := r.sentUserData().Assignor; data != nil {
		got = string(data)
	}

	if got != want {
		r.t.Fatalf("UserData.Assignor = %q, want %q", got, want)
	}
	if r.out.RefreshUserData {
		r.t.Fatal("Step().RefreshUserData = true, want false")
	}
}

// wantRefresh wants a request for fresh user data in place of a JoinGroup.
func (r *rig) wantRefresh() {
	r.t.Helper()
	r.wantNoRequest()
	if !r.out.RefreshUserData {
		r.t.Fatal("Step().RefreshUserData = false, want true")
	}
}

// configuredData is the configuration of a member with the user data "first".
func configuredData() Config {
	offer := cooperative("c")
	offer.UserData = []byte("first")
	return Config{Offers: []Offer{offer}}
}

func TestFirstJoinSendsConfiguredUserData(t *testing.T) {
	r := newRig(t, configuredData())

	r.findCoordinator()

	r.wantJoinWithData("first")
}

func TestNewUserDataWaitsForNextRebalance(t *testing.T) {
	r := newStableRig(t, configuredData())

	r.step(userData("second"))

	r.wantNoRequest()
	r.rejoin()
	r.wantJoinWithData("second")
}

func TestNewUserDataInSubscribeStartsRebalance(t *testing.T) {
	r := newStableRig(t, configuredData())

	r.step(Subscribe{Topics: []string{"t"}, UserData: userData("second").ByName})

	r.wantJoinWithData("second")
}

func TestFirstJoinWaitsForUserData(t *testing.T) {
	r := newJoiningRig(t, Config{UserData: dataWait})
	r.wantNoRequest()
	r.wantWakeAt(dataWait)

	r.step(userData("first"))

	r.wantJoinWithData("first")
}

func TestJoinWithRequiredMemberIDDoesNotWaitForUserData(t *testing.T) {
	r := newJoiningRig(t, Config{UserData: dataWait})
	r.step(userData("first"))

	r.reply(wire.JoinReply{Code: wire.MemberIDRequired, MemberID: "me"})

	r.wantJoinWithData("first")
}

// newAwaitingDataRig returns a member that joined with this user data. It has
// just got its assignment, and waits for new data.
func newAwaitingDataRig(t *testing.T, first UserData) *rig {
	t.Helper()
	r := newJoiningRig(t, Config{UserData: dataWait})
	r.step(first)
	r.completeRound(1, 0, 1)
	r.finishCallback()
	return r
}

func TestJoinSendsEarlierUserDataOnceWaitIsOver(t *testing.T) {
	r := newAwaitingDataRig(t, userData("first"))
	r.now += dataWait - 1
	r.rejoin()
	r.wantNoRequest()
	r.wantWakeAt(r.now + 1)

	r.wake()

	r.wantJoinWithData("first")
}

func TestRetriedJoinSendsUserDataThatCameLate(t *testing.T) {
	r := newAwaitingDataRig(t, userData("first"))
	r.rejoin()
	r.advance(dataWait)
	r.reply(wire.JoinReply{Code: wire.CoordinatorLoading})

	r.step(userData("late"))
	r.advance(2 * time.Second) // longer than the backoff

	r.wantJoinWithData("late")
}

func TestJoinDoesNotWaitIfUserDataCameAfterAssignment(t *testing.T) {
	r := newAwaitingDataRig(t, userData("first"))
	r.step(userData("in time"))

	r.rejoin()

	r.wantJoinWithData("in time")
}

func TestStartTimeGoesOnlyToAssignorsThatAskForIt(t *testing.T) {
	started := time.UnixMilli(1_700_000_000_123)
	tests := map[string]struct {
		askedBy []string
		want    time.Time
	}{
		"no assignor":      {},
		"another assignor": {askedBy: []string{"other"}},
		"this assignor":    {askedBy: []string{"c"}, want: started},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoiningRig(t, Config{UserData: time.Second, Started: started})
			r.now += time.Second / 2
			r.step(UserData{ByName: map[string][]byte{}, Uptime: test.askedBy})
			r.completeRound(1, 0, 1)
			r.finishCallback()
			r.step(UserData{}) // a hook hangs

			r.rejoin()

			if got := r.sentUserData().Started; !got.Equal(test.want) {
				t.Errorf("UserData.Started = %v, want %v", got, test.want)
			}
		})
	}
}

// newRefreshingRig returns a member that has asked for fresh user data before
// it rejoins. Its latest data is "earlier".
func newRefreshingRig(t *testing.T) *rig {
	t.Helper()
	r := newAwaitingDataRig(t, changingData("first"))
	r.step(changingData("earlier"))

	r.rejoin()
	r.wantRefresh()
	return r
}

func TestChangingUserDataIsRefreshedOnceBeforeJoin(t *testing.T) {
	tests := map[string]struct {
		result Input
		want   string
	}{
		"fresh":      {result: changingData("fresh"), want: "fresh"},
		"emptied":    {result: UserData{ByName: map[string][]byte{"c": nil}, Changing: true}, want: "nothing"},
		"hook fails": {result: UserData{ByName: map[string][]byte{}, Changing: true}, want: "earlier"},
		"hook hangs": {result: UserData{}, want: "earlier"},
		"late":       {result: Tick{}, want: "earlier"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRefreshingRig(t)

			r.now += dataWait
			r.step(test.result)

			r.wantJoinWithData(test.want)
			r.reply(wire.JoinReply{Code: wire.MemberIDRequired, MemberID: "me"})
			r.wantJoinWithData(test.want)
		})
	}
}

// newSecondRoundRig returns a member that joined with the user data "fresh",
// and has revoked t-1. It waits for new data before the follow-up rebalance.
func newSecondRoundRig(t *testing.T) *rig {
	t.Helper()
	r := newRefreshingRig(t)
	r.step(changingData("fresh"))
	r.completeRound(2, 0)
	r.finishCallback()
	return r
}

func TestSecondRoundSendsLatestUserData(t *testing.T) {
	tests := map[string]struct {
		results []Input
		want    string
	}{
		"emptied":    {results: []Input{UserData{ByName: map[string][]byte{"c": nil}}}, want: "nothing"},
		"hook fails": {results: []Input{UserData{ByName: map[string][]byte{}}}, want: "fresh"},
		"hook hangs": {results: []Input{UserData{}}, want: "fresh"},
		"late":       {want: "fresh"},
		"outdated":   {results: []Input{OutdatedUserData{ByName: userData("outdated").ByName}}, want: "outdated"},
		"outdated, then replaced": {
			results: []Input{OutdatedUserData{ByName: map[string][]byte{"c": nil}}, userData("latest")},
			want:    "latest",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newSecondRoundRig(t)

			for _, result := range test.results {
				r.step(result)
			}
			if !sends[wire.Join](r) {
				r.advance(dataWait)
			}

			r.wantJoinWithData(test.want)
		})
	}
}

func TestSecondRoundDoesNotRefreshUserData(t *testing.T) {
	r := newSecondRoundRig(t)

	r.step(changingData("after the first round"))

	r.wantJoinWithData("after the first round")
}

func TestRejoinDuringRefreshGetsItsOwnRefreshAndRound(t *testing.T) {
	r := newRefreshingRig(t)

	r.rejoin()
	r.step(changingData("first change"))

	r.wantJoinWithData("first change")

	r.completeRound(2, 0, 1)
	r.step(changingData("both changes"))

	r.wantRefresh()
	r.step(changingData("both changes"))
	r.wantJoinWithData("both changes")
}
