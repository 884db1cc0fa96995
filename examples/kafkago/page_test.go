package kafkago

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestPageShowsThisCode(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	source := read("before.go") + read("after.go")
	page := read("../../docs/migrate/from-kafka-go.md")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) != 3 {
		t.Errorf("Go blocks on the page = %d, want 3: After, Bridge and StartAt", len(blocks))
	}
	for _, block := range blocks {
		if !strings.Contains(source, block[1]) {
			t.Errorf("block on the page =\n%s\nwant code from before.go or after.go", block[1])
		}
	}
}
