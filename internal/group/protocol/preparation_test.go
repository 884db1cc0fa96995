package protocol

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestPreparationLayout(t *testing.T) {
	one := func(p int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{p}}}
	}
	u := UserData{
		Preparation: Preparation{Known: true, Enabled: true, Running: one(1), Done: one(2)},
		Postponed:   &Postponed{Outgoing: true, Incoming: one(3)},
	}
	const list = "00000001" + "000174" + "00000001" + "0000000"
	const want = "ffffffff616b697401" + "00000039" +
		"0f" + "0000001f" + "01" + list + "1" + list + "2" +
		"10" + "00000010" + "01" + list + "3" + "ffffffff"
	data, err := u.AppendBinary(nil)
	if got := hex.EncodeToString(data); err != nil || got != want {
		t.Fatalf("got  %s, %v\nwant %s", got, err, want)
	}
	if got, _, err := DecodeUserData(data); err != nil || !reflect.DeepEqual(got, u) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}
