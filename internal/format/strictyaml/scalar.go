package strictyaml

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// DroppedNot reports whether an unquoted scalar follows "! ", which YAML takes
// for an empty tag. Before quotes it is one: some YAML writers put it there.
func DroppedNot(n *yaml.Node) bool { return n.Tag == "!" && n.Style == 0 }

var (
	word    = regexp.MustCompile(`\S+`)
	opening = regexp.MustCompile(`^(!\s*)?(['"]|>.*)?`) // what precedes a scalar's value
)

// Unfold returns a scalar's value, with a newline in place of each space that
// YAML has made of one. lines holds the lines of the file.
func Unfold(n *yaml.Node, lines []string) string {
	escapesBreaks := n.Style == yaml.DoubleQuotedStyle && strings.ContainsAny(n.Value, "\n\t")
	if n.Style == yaml.LiteralStyle || escapesBreaks || n.Line >= len(lines) {
		return n.Value
	}
	// Folding and quoting keep the number of words, so counting finds the line ends.
	value := []byte(n.Value)
	words := word.FindAllIndex(value, -1)
	seen := 0
	for i, line := range lines[n.Line-1:] {
		if i == 0 {
			first := []rune(line)
			line = opening.ReplaceAllString(string(first[min(n.Column-1, len(first)):]), "")
		}
		seen += len(word.FindAllStringIndex(line, len(words)))
		if seen >= len(words) {
			break
		}
		if seen > 0 {
			value[words[seen-1][1]] = '\n'
		}
	}
	return string(value)
}
