package plugin

import (
	"runtime/debug"
	"testing"
)

func TestRequiredVersion(t *testing.T) {
	stamp := []debug.BuildSetting{
		{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"},
		{Key: "vcs.time", Value: "2026-12-31T23:04:05Z"},
	}
	for _, c := range []struct {
		version, want string
		settings      []debug.BuildSetting
	}{
		{"v0.0.0-dryrun", "v0.0.0-20261231230405-0123456789ab", stamp},
		{"v0.0.0-dryrun", "", nil},
		{"v0.0.0-dryrun+dirty", "", stamp},
		{"v1.2.0-rc.1", "v1.2.0-rc.1", stamp},
		{"(devel)", "", stamp},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: module, Version: c.version}, Settings: c.settings}
		if got := requiredVersion(info); got != c.want {
			t.Errorf("requiredVersion(%s) = %q, want %q", c.version, got, c.want)
		}
	}
}
