package plugin

import (
	"testing"
	"time"
)

func TestConfigDefaults(t *testing.T) {
	got := Config{}.forSupervisors()

	if got.StartTimeout != 5*time.Second || got.CallTimeout != 5*time.Second || got.NoticeTimeout != time.Second {
		t.Errorf("forSupervisors() = %+v, want timeouts of 5s, 5s and 1s", got)
	}
	if got.Memory != 2<<30 {
		t.Errorf("Memory = %d, want 2 GiB", got.Memory)
	}
}

func TestNegativeMemoryIsNoLimit(t *testing.T) {
	got := Config{Memory: -1}.withDefaults().forSupervisors()

	if got.Memory != 0 {
		t.Errorf("Memory = %d, want 0", got.Memory)
	}
}
