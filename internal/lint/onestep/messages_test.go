package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyNewMessagesMustSayWhatWasWanted(t *testing.T) {
	source := func(statement string) []byte { return []byte("package p\nfunc _() {\n" + statement + "\n}") }
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	err := w.AddFS(fstest.MapFS{"old/p_test.go": {Data: source(`t.Errorf("%v is left", a)`)}})
	err = errors.Join(err, w.Close())
	old, readErr := readMessages(tar.NewReader(&archive))
	if err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
	for statement, want := range map[string]int{
		`t.Errorf("X = %v, want 1", a)`:       0,
		`t.Errorf("X = %v, " + "want 1", a)`:  0,
		`t.Fatal(err)`:                        0,
		`_ = fmt.Errorf("failed")`:            0,
		`log.Error("failed")`:                 0,
		`w.t.Fatalf("%v is " + "left", next)`: 0,
		`t.Errorf("%+v", a)`:                  1,
		`w.t.Fatal("failed")`:                 1,
		`tb.Error("next:", a)`:                1,
	} {
		findings, err := checkFile("p_test.go", source(statement), old)
		if err != nil || len(findings) != want {
			t.Errorf("checkFile(%q) = %q, %v, want %d findings", statement, findings, err, want)
		}
	}
}

func TestOldMessagesAreNotExemptInStrictFiles(t *testing.T) {
	file := &fstest.MapFile{Data: []byte("package p\nfunc _() { t.Error(\"failed\") }")}
	tree := fstest.MapFS{"core/p_test.go": file, "other/p_test.go": file}

	findings, err := checkTree(tree, messages{"failed": true}, []string{"core/p_test.go"})

	if err != nil || len(findings) != 1 || !strings.HasPrefix(findings[0], "core/p_test.go:2:") {
		t.Errorf("checkTree() = %q, %v, want one finding, in core/p_test.go", findings, err)
	}
}
