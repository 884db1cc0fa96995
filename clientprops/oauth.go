package clientprops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

const tokenTimeout = 10 * time.Second

// tokenProvider supplies OAUTHBEARER tokens. It is safe for concurrent use.
type tokenProvider struct {
	endpoint   *url.URL // nil for a fixed token
	grant      clientcredentials.Config
	transport  *http.Transport
	urlEncode  bool
	extensions map[string]string

	mu      sync.Mutex
	token   string
	refresh time.Time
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
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.endpoint == nil:
	case t.endpoint.Scheme == "file":
		text, err := readFile(cmp.Or(t.endpoint.Opaque, t.endpoint.Path))
		if err != nil {
			return nil, fmt.Errorf("reading the OAuth token: %w", err)
		}
		t.token = string(decode(text))
	case !time.Now().Before(t.refresh):
		if err := t.fetch(); err != nil {
			return nil, fmt.Errorf("getting an OAuth token from %s: %w", t.endpoint.Host, err)
		}
	}
	return &sarama.AccessToken{Token: t.token, Extensions: t.extensions}, nil
}

// fetch requests a token. Its errors leave out the URL and the response body,
// because either may contain the secret.
func (t *tokenProvider) fetch() error {
	client := &http.Client{
		Transport: t, Timeout: tokenTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	token, err := t.grant.Token(context.WithValue(context.Background(), oauth2.HTTPClient, client))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if refused.ErrorCode == "invalid_grant" && t.grant.EndpointParams.Has("refresh_token") {
			return errors.New("oauth.refresh.token is expired, revoked or invalid")
		}
		return fmt.Errorf("HTTP status %d; check the URL, client id, client secret and scope",
			refused.Response.StatusCode)
	} else if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	} else if err != nil {
		return err
	}
	// Refresh after 80% of the token's lifetime, as Java does. A token without
	// an expiry is not cached.
	t.token, t.refresh = token.AccessToken, time.Now().Add(time.Until(token.Expiry)/5*4)
	return nil
}

// RoundTrip undoes the oauth2 package's URL encoding of the client id and
// secret. By default Java sends both unencoded, and some servers rely on that.
func (t *tokenProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	if !t.urlEncode && t.grant.AuthStyle == oauth2.AuthStyleInHeader {
		r = r.Clone(r.Context())
		r.SetBasicAuth(t.grant.ClientID, t.grant.ClientSecret)
	}
	return t.transport.RoundTrip(r)
}
