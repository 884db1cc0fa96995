package iostreams

import "strings"

// Command returns the shell-quoted command line. The result contains no
// passwords, because passwords are read from files or the environment.
func (s *Streams) Command() string { return s.command(s.Args) }

// Suggest returns the shell-quoted command with other arguments, on a line of
// its own, for the end of a message.
func (s *Streams) Suggest(args ...string) string { return "\n  " + s.command(args) }

func (s *Streams) command(args []string) string {
	words := []string{quote(s.Name)}
	for _, arg := range args {
		words = append(words, quote(arg))
	}
	return strings.Join(words, " ")
}

// plain lists the punctuation characters that need no shell quoting.
const plain = "-_./:=,@%+"

func quote(word string) string {
	odd := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune(plain, r)
	}
	if word != "" && strings.IndexFunc(word, odd) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
