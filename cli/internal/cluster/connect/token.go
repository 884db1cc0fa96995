package connect

import (
	"strings"

	"github.com/IBM/sarama"
)

// tokenFile provides OAUTHBEARER tokens from a file that another program
// refreshes. Each authentication rereads the file. A tokenFile is safe for
// concurrent use.
type tokenFile string

// Token reads the file.
func (f tokenFile) Token() (*sarama.AccessToken, error) {
	secret, err := readSecret("token", string(f))
	if err != nil {
		return nil, &tokenError{err}
	}
	return &sarama.AccessToken{Token: strings.TrimSpace(secret.Reveal())}, nil
}

// tokenError marks a failure to get a token, so that the broker is not blamed.
type tokenError struct{ err error }

func (e *tokenError) Error() string { return e.err.Error() }
func (e *tokenError) Unwrap() error { return e.err }
