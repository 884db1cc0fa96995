package libraries

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestPageShowsTheRecipes(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	page := read("../../docs/migrate/attach-to-a-library.md")

	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)

	files := []string{"watermill.go", "cdk.go"}
	if len(blocks) != len(files) {
		t.Fatalf("the page has %d Go blocks, want one for each of %q", len(blocks), files)
	}
	for i, file := range files {
		_, code, _ := strings.Cut(read(file), "\n)\n\n")
		if blocks[i][1] != code {
			t.Errorf("the page shows\n%s\nwant the code of %s", blocks[i][1], file)
		}
	}
}
