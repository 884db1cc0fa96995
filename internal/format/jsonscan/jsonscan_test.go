package jsonscan

import (
	"bytes"
	"encoding/json"
	"testing"
)

// Skip must end a value where encoding/json does.
func FuzzSkip(f *testing.F) {
	for _, seed := range []string{`null`, ` -1.5e3 `, `"a\\"`, `"\"]"`, `[[],{}]`, "{\"a\":\r\n[true,\"}\"]}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want json.RawMessage
		if json.Unmarshal(text, &want) != nil {
			return
		}
		s := Scanner{Text: text}
		from := s.Start()
		s.Skip()
		if got := text[from:s.Pos]; !bytes.Equal(got, want) {
			t.Errorf("skipped %q, want %q", got, want)
		}
	})
}
