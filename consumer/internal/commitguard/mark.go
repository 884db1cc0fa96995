package commitguard

import (
	"crypto/rand"
	"strings"
)

const (
	markLength   = 26
	markAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567" // that of rand.Text
)

// NewMark returns the metadata for a commit of package transact. It identifies
// the transaction. The format must stay compatible.
func NewMark() string { return rand.Text()[:markLength] }

// IsMark reports whether a commit's metadata has the form of a mark.
func IsMark(metadata string) bool {
	return len(metadata) == markLength && strings.Trim(metadata, markAlphabet) == ""
}
