package wire

import (
	"os"
	"regexp"
	"testing"
)

// Every declared code has a name and a kind in the codes table.
func TestCodesHaveRows(t *testing.T) {
	source, err := os.ReadFile("code.go")
	if err != nil {
		t.Fatal(err)
	}
	if declared := regexp.MustCompile(`(?m)^\t\w+ +Code = `).FindAll(source, -1); len(declared) != len(codes) {
		t.Errorf("%d codes are declared, and there are %d rows", len(declared), len(codes))
	}
}

// Members retry the codes that Kafka calls retriable, except
// UNKNOWN_TOPIC_OR_PARTITION, which is final for a commit.
func TestRetriableKinds(t *testing.T) {
	retriable := map[Code]bool{7: true, 13: true, 14: true, 15: true, 16: true}
	for c := range codes {
		if again := c.Kind() == Transient || c.Kind() == Moved; again != retriable[c] {
			t.Errorf("%v is tried again: %v", c, again)
		}
	}
}
