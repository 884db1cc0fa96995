package topicname

import (
	"strings"
	"testing"
)

func TestCheckAcceptsKafkasNames(t *testing.T) {
	for _, name := range []string{"a", "Orders.v2_eu-1", "...", "3x4", strings.Repeat("a", 249)} {
		if err := Check(name); err != nil {
			t.Errorf("Check(%q) = %v, want nil", name, err)
		}
	}
}

func TestCheckRefusesOtherNames(t *testing.T) {
	for _, name := range []string{"", ".", "..", "a b", "a,b", "café", "a\u200bb", "a\n", strings.Repeat("a", 250)} {
		if err := Check(name); err == nil {
			t.Errorf("Check(%q) = nil, want an error", name)
		}
	}
}
