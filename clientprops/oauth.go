package clientprops

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

const (
	tokenTimeout     = 10 * time.Second
	maxTokenResponse = 1 << 20 // the oauth2 package reads no more
)

// tokenProvider supplies OAUTHBEARER tokens. It is safe for concurrent use.
type tokenProvider struct {
	endpoint   *url.URL // nil for a fixed token
	grant      clientcredentials.Config
	transport  *http.Transport
	urlEncode  bool
	extensions map[string]string

	token string // the fixed token
	cache tokenCache
}

func (p Properties) tokenProvider(options Properties) (sarama.AccessTokenProvider, error) {
	if p.usesStrimzi(options) {
		return strimziProvider(options.under("oauth."))
	}
	const prefix = "sasl.oauthbearer."
	endpoint, err := url.Parse(p[prefix+"token.endpoint.url"])
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" && endpoint.Scheme != "file" {
		return nil, errors.New("OAUTHBEARER needs " + prefix + "token.endpoint.url, an https:, http: or file: URL")
	}
	t := &tokenProvider{
		endpoint: endpoint,
		grant: clientcredentials.Config{
			ClientID:     cmp.Or(p[prefix+"client.credentials.client.id"], options["clientId"]),
			ClientSecret: cmp.Or(p[prefix+"client.credentials.client.secret"], options["clientSecret"]),
			Scopes:       strings.Fields(cmp.Or(p[prefix+"scope"], options["scope"])),
			TokenURL:     endpoint.String(),
			AuthStyle:    oauth2.AuthStyleInHeader,
		},
		urlEncode:  strings.EqualFold(p[prefix+"header.urlencode"], "true"),
		extensions: options.under("extension_"),
	}
	if endpoint.Scheme != "file" && (t.grant.ClientID == "" || t.grant.ClientSecret == "") {
		return nil, errors.New("OAUTHBEARER needs clientId and clientSecret in sasl.jaas.config, or " +
			prefix + "client.credentials.client.id and .client.secret (librdkafka: without client.credentials)")
	}
	return t, t.configureTransport(options)
}

// configureTransport applies the ssl.* settings for the token endpoint. As in
// Java, these settings come from the JAAS options.
func (t *tokenProvider) configureTransport(options Properties) error {
	secured, err := options.tlsConfig()
	if err != nil {
		return fmt.Errorf("TLS settings of the OAuth endpoint: %w", err)
	}
	t.transport = &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: secured}
	return nil
}

// Token returns the cached token, or gets a new one.
func (t *tokenProvider) Token() (*sarama.AccessToken, error) {
	token := t.token
	switch {
	case t.endpoint == nil:
	case t.endpoint.Scheme == "file":
		text, err := readText(cmp.Or(t.endpoint.Opaque, t.endpoint.Path))
		if err != nil {
			return nil, fmt.Errorf("reading the OAuth token: %w", err)
		}
		token = string(text)
	default:
		var err error
		token, err = t.cache.get(t.fetch)
		if err != nil {
			return nil, fmt.Errorf("getting an OAuth token from %s: %w", t.endpoint.Host, err)
		}
	}
	return &sarama.AccessToken{Token: token, Extensions: t.extensions}, nil
}

// fetch requests a token. Its errors leave out the URL and the response body,
// because either may contain the secret.
func (t *tokenProvider) fetch() (*oauth2.Token, error) {
	client := &http.Client{
		Transport: t, Timeout: tokenTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	token, err := t.grant.Token(context.WithValue(context.Background(), oauth2.HTTPClient, client))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if refused.ErrorCode == "invalid_grant" && t.grant.EndpointParams.Has("refresh_token") {
			return nil, errors.New("oauth.refresh.token is expired, revoked or invalid")
		}
		return nil, fmt.Errorf("HTTP status %d; check the URL, client id, client secret and scope",
			refused.Response.StatusCode)
	} else if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, failed.Err
	}
	return token, err
}

// RoundTrip undoes the oauth2 package's URL encoding of the client id and
// secret. By default Java sends both unencoded, and some servers rely on that.
// It also applies [wholeSeconds] to the response.
func (t *tokenProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	if !t.urlEncode && t.grant.AuthStyle == oauth2.AuthStyleInHeader {
		r = r.Clone(r.Context())
		r.SetBasicAuth(t.grant.ClientID, t.grant.ClientSecret)
	}
	response, err := t.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxTokenResponse))
	_ = response.Body.Close() // the connection is not reused
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(wholeSeconds(body)))
	return response, nil
}

// wholeSeconds rounds a response's expires_in down. Google's token server sends
// a fraction, which the oauth2 package refuses. Malformed responses are left
// for that package to report.
func wholeSeconds(body []byte) []byte {
	var fields map[string]json.RawMessage
	var number json.Number
	if json.Unmarshal(body, &fields) != nil || json.Unmarshal(fields["expires_in"], &number) != nil {
		return body
	}
	seconds, err := number.Float64()
	if err != nil {
		return body
	}
	fields["expires_in"] = fmt.Append(nil, int32(min(max(seconds, 0), math.MaxInt32)))
	rounded, _ := json.Marshal(fields) // every value is valid JSON
	return rounded
}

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
