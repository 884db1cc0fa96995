package connect

import (
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// validity returns a message if the certificate is expired or not yet valid,
// and "" otherwise.
func validity(c *x509.Certificate) string {
	switch now := time.Now(); {
	case now.After(c.NotAfter):
		return fmt.Sprintf("%q expired at %s; renew it", c.Subject, c.NotAfter.Format(time.RFC3339))
	case now.Before(c.NotBefore):
		return fmt.Sprintf("%q is not valid until %s; wait", c.Subject, c.NotBefore.Format(time.RFC3339))
	}
	return ""
}

// explainExpiry blames err on the client certificate if the certificate is
// expired or not yet valid. In any other case it returns nil. The broker does
// not always name the cause: it may send a generic alert or just close the
// connection.
func (p *prober) explainExpiry(err error) error {
	if p.secured == nil {
		return nil
	}
	for _, pair := range p.secured.Certificates {
		for _, der := range pair.Certificate {
			if c, invalid := x509.ParseCertificate(der); invalid == nil && validity(c) != "" {
				return broker(p.addr, ErrCertificate, err, "ended the TLS connection (%s): in %s, the certificate %s",
					bare(err), cmp.Or(p.target.tlsCert, "the client's key store"), validity(c))
			}
		}
	}
	return nil
}

// expiryRecorder records when the latest token expires, if it is a JWT. The
// time is used only in error messages, because a broker does not say why it
// rejects a token.
type expiryRecorder struct {
	sarama.AccessTokenProvider
	expiry atomic.Int64 // Unix time, or 0
}

// Token returns the provider's token.
func (r *expiryRecorder) Token() (*sarama.AccessToken, error) {
	token, err := r.AccessTokenProvider.Token()
	if err != nil {
		return nil, err
	}
	if parts := strings.Split(token.Token, "."); len(parts) == 3 {
		var claims struct{ Exp float64 }
		payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
		if err == nil && json.Unmarshal(payload, &claims) == nil {
			r.expiry.Store(int64(claims.Exp))
		}
	}
	return token, nil
}
