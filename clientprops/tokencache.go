package clientprops

import (
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
)

// While the old token is valid, logins wait for a new one only during the first
// renewalWait of its request, and a failed request is repeated after renewalPause.
const renewalWait, renewalPause = time.Second, 10 * time.Second

// A tokenCache renews a token early, and keeps using it if that fails. It is
// safe for concurrent use.
type tokenCache struct {
	mu      sync.Mutex
	token   string
	renewAt time.Time
	expiry  time.Time // zero if unknown
	renewal *renewal  // the request in flight, or nil
}

// A renewal is one request for a token, which concurrent logins share.
type renewal struct {
	began time.Time
	done  chan struct{} // closed when token and err are set
	token string
	err   error
}

// get returns a token. It fails only if fetch does and no valid token is left.
func (c *tokenCache) get(fetch func() (*oauth2.Token, error)) (string, error) {
	token, r := c.renewIfDue(fetch)
	if r == nil {
		return token, nil
	}
	select {
	case <-r.done:
	case <-time.After(renewalWait - time.Since(r.began)):
	}
	if token, valid := c.current(); valid {
		return token, nil
	}
	<-r.done
	return r.token, r.err
}

func (c *tokenCache) current() (token string, valid bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token, time.Now().Before(c.expiry)
}

// renewIfDue returns either a token that needs no renewal, or its renewal.
func (c *tokenCache) renewIfDue(fetch func() (*oauth2.Token, error)) (string, *renewal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Before(c.renewAt) && now.Before(c.expiry) {
		return c.token, nil
	}
	if c.renewal == nil {
		c.renewal = &renewal{began: now, done: make(chan struct{})}
		go c.renew(c.renewal, fetch)
	}
	return "", c.renewal
}

func (c *tokenCache) renew(r *renewal, fetch func() (*oauth2.Token, error)) {
	defer close(r.done)
	token, err := fetch()
	if _, valid := c.current(); valid && err != nil {
		slog.Warn("renewing the OAuth token failed; using the old one until it expires", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.renewal = nil
	if err != nil {
		r.err = err
		c.renewAt = time.Now().Add(renewalPause)
		return
	}
	r.token = token.AccessToken
	c.token, c.expiry = token.AccessToken, expiryOf(token)
	c.renewAt = time.Now().Add(time.Until(c.expiry) / 5 * 4) // as Java does
}

// expiryOf returns the expiry that the response states, or else that in a JWT.
func expiryOf(token *oauth2.Token) time.Time {
	parts := strings.Split(token.AccessToken, ".")
	if !token.Expiry.IsZero() || len(parts) != 3 {
		return token.Expiry
	}
	var claims struct{ Exp float64 }
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return time.Time{}
	}
	return time.Unix(int64(claims.Exp), 0)
}
