package iostreams

import "strings"

// Command returns the shell-quoted command line. The result contains no
// passwords, because passwords are read from files or the environment.
func (s *Streams) Command() string {
	words := []string{quote(s.Name)}
	for _, arg := range s.Args {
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
