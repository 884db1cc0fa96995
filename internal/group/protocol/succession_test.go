package protocol

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"
)

func TestSuccessionLayout(t *testing.T) {
	u := UserData{
		Rollout:    Rollout{Revision: "b", Patience: time.Second, Age: time.Minute, Size: 3},
		Succession: Succession{Role: RoleSuccessor, Partner: "m", Size: 2},
	}
	const want = "ffffffff616b697401" + "00000021" +
		"13" + "0000000f" + "000162" + "000003e8" + "0000003c" + "00000003" +
		"14" + "00000008" + "04" + "00016d" + "00000002" + "ffffffff"
	data, err := u.AppendBinary(nil)
	if got := hex.EncodeToString(data); err != nil || got != want {
		t.Fatalf("got  %s, %v\nwant %s", got, err, want)
	}
	if got, _, err := DecodeUserData(data); err != nil || !reflect.DeepEqual(got, u) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

// Older members ignore the extra bytes.
func TestTrialFlagsExtendTheirItems(t *testing.T) {
	u := UserData{
		Rollout:    Rollout{Revision: "b", Size: 3, Proven: true},
		Succession: Succession{Role: RoleNone, Size: 2, Unproven: true},
	}
	const want = "ffffffff616b697401" + "00000022" +
		"13" + "00000010" + "000162" + "00000000" + "00000000" + "00000003" + "01" +
		"14" + "00000008" + "01" + "0000" + "00000002" + "01" + "ffffffff"
	data, err := u.AppendBinary(nil)
	if got := hex.EncodeToString(data); err != nil || got != want {
		t.Fatalf("got  %s, %v\nwant %s", got, err, want)
	}
	if got, _, err := DecodeUserData(data); err != nil || !reflect.DeepEqual(got, u) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestHealthFollowsTheTrialFlags(t *testing.T) {
	u := UserData{
		Rollout:    Rollout{Revision: "b", Size: 3, Health: HealthFailing},
		Succession: Succession{Role: RoleHandsBack, Size: 2, OnTrial: true},
	}
	const want = "ffffffff616b697401" + "00000024" +
		"13" + "00000011" + "000162" + "00000000" + "00000000" + "00000003" + "00" + "02" +
		"14" + "00000009" + "06" + "0000" + "00000002" + "00" + "01" + "ffffffff"
	data, err := u.AppendBinary(nil)
	if got := hex.EncodeToString(data); err != nil || got != want {
		t.Fatalf("got  %s, %v\nwant %s", got, err, want)
	}
	got, _, err := DecodeUserData(data)
	if err != nil || !reflect.DeepEqual(got, u) {
		t.Errorf("decoded %+v, %v; want %+v", got, err, u)
	}
}
