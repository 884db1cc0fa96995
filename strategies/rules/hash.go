package rules

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"regexp"

	"github.com/assignkit/assignkit/internal/expression"
)

// hash implements the rule function hash(): the first 31 bits of the SHA-256 of
// a string, or of an integer's decimal digits. Stored rules depend on its
// values, so they must never change. Simpler hashes rank similar names alike.
var hash = expression.Function{
	Name:  "hash",
	Usage: "hash(text) or hash(int(number))",
	Types: []any{(func(string) int)(nil), (func(int) int)(nil)},
	Call: func(_ any, arguments ...any) (any, error) {
		switch arguments[0].(type) {
		case string, int:
			sum := sha256.Sum256(fmt.Append(nil, arguments[0]))
			return int(binary.BigEndian.Uint32(sum[:]) >> 1), nil
		}
		return nil, fmt.Errorf("hash takes text or an integer, not %.64v", arguments[0])
	},
}

var declaresHash = regexp.MustCompile(`\blet\s+hash\s*=`)

// functionsFor returns the functions of a rule. Stored rules may have a variable
// named hash, and expr lets no variable hide a function.
func functionsFor(source string) []expression.Function {
	if declaresHash.MatchString(source) {
		return []expression.Function{number}
	}
	return []expression.Function{number, hash}
}
