package connect

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/assignkit/assignkit/internal/format/plaintext"
)

// maxSecret limits the size of a password or token file, so that naming the
// wrong file cannot exhaust memory.
const maxSecret = 64 << 10

const redacted = "[secret]"

// A Secret holds a password or token. It is always printed, encoded and logged
// as "[secret]", and only Reveal returns its value. The zero value is empty.
type Secret struct {
	reveal func() string // a closure hides the value from code that prints fields by reflection
}

// NewSecret wraps text in a Secret.
func NewSecret(text string) Secret { return Secret{reveal: func() string { return text }} }

// Reveal returns the secret.
func (s Secret) Reveal() string {
	if s.reveal == nil {
		return ""
	}
	return s.reveal()
}

func (s Secret) String() string { return redacted }

// GoString hides the secret from %#v.
func (s Secret) GoString() string { return redacted }

// MarshalText hides the secret from encoders such as JSON and YAML.
func (s Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// LogValue hides the secret from slog.
func (s Secret) LogValue() slog.Value { return slog.StringValue(redacted) }

// readSecret reads a secret from a file and strips the trailing newline. Errors
// never include the content.
func readSecret(what, path string) (Secret, error) {
	text, err := plaintext.ReadFile(path, maxSecret)
	if err != nil {
		return Secret{}, fmt.Errorf("reading the %s: %w", what, err)
	}
	secret := strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r")
	switch {
	case secret == "":
		return Secret{}, fmt.Errorf("reading the %s: %s is empty", what, path)
	case strings.ContainsAny(secret, "\r\n\x00\x01"):
		return Secret{}, fmt.Errorf("reading the %s: %s must contain a single line of text", what, path)
	}
	return NewSecret(secret), nil
}
