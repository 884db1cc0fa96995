package protocol

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"
)

func TestSuccessionLayout(t *testing.T) {
	u := UserData{
		Rollout:    Rollout{Revision: "b", Patience: time.Second},
		Succession: Succession{Role: RoleSuccessor, Partner: "m"},
	}
	const want = "ffffffff616b697401" + "00000015" +
		"13" + "00000007" + "000162" + "000003e8" +
		"14" + "00000004" + "04" + "00016d" + "ffffffff"
	data, err := u.AppendBinary(nil)
	if got := hex.EncodeToString(data); err != nil || got != want {
		t.Fatalf("got  %s, %v\nwant %s", got, err, want)
	}
	if got, _, err := DecodeUserData(data); err != nil || !reflect.DeepEqual(got, u) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}
