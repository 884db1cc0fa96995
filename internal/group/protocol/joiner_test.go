package protocol

import (
	"strings"
	"testing"
)

// A plugin chooses its own version, which must not keep its member from joining.
func TestPolicyVersionChangesNothingElse(t *testing.T) {
	for version, want := range map[string]string{"v1": "v1", "\xff": "", strings.Repeat("v", MaxLabelValue+1): ""} {
		j := Joiner{Name: "p", Self: UserData{Policy: version, Baselines: &Baselines{}}}
		data, err := j.UserData()
		u, _, _ := DecodeUserData(data)
		if err != nil || u.Policy != want || u.Baselines == nil {
			t.Errorf("with version %q, UserData = %+v, %v, want the baselines and version %q", version, u, err, want)
		}
		if got, want := Checksum(nil, "", &u), Checksum(nil, "", &UserData{}); got != want {
			t.Errorf("with version %q, Checksum = %d, want %d", version, got, want)
		}
	}
}
