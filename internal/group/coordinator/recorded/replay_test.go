package recorded

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A scriptFile is one script file in testdata.
type scriptFile struct {
	name, file, text string
	properties       map[string]string // broker properties
}

func scriptFiles(t *testing.T) (list []scriptFile) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scriptFiles", err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		l := scriptFile{name: strings.TrimSuffix(filepath.Base(file), ".txt"), file: file, text: string(data),
			properties: map[string]string{}}
		for line := range strings.SplitSeq(l.text, "\n") {
			if rest, ok := strings.CutPrefix(line, "broker "); ok {
				for f := range strings.FieldsSeq(rest) {
					key, value, _ := strings.Cut(f, "=")
					l.properties[key] = value
				}
			}
		}
		list = append(list, l)
	}
	return list
}

// The model's responses match the recorded responses of a real broker.
func TestModel(t *testing.T) {
	for _, l := range scriptFiles(t) {
		t.Run(l.name, func(t *testing.T) {
			m, err := newModel(l.name, l.properties)
			if err != nil {
				t.Fatal(err)
			}
			got, err := play(l.name, l.text, m, false)
			if err != nil {
				t.Error(err)
			}
			if got != l.text {
				t.Errorf("%s: the broker answered what is written there, the model\n%s", l.file, diff(l.text, got))
			}
		})
	}
}

// diff returns a line-by-line diff that includes the unchanged lines.
func diff(want, got string) string {
	var out []string
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	i, j := 0, 0
	for i < len(a) || j < len(b) {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			out = append(out, "  "+a[i])
			i, j = i+1, j+1
		case j >= len(b) || i < len(a) && !contains(b[j:], a[i]):
			out = append(out, "- "+a[i])
			i++
		default:
			out = append(out, "+ "+b[j])
			j++
		}
	}
	return strings.Join(out, "\n")
}

func contains(block []string, line string) bool {
	for _, s := range block {
		if s == "" {
			return line == "" // a blank line ends the block, so stop searching
		}
		if s == line {
			return true
		}
	}
	return false
}
