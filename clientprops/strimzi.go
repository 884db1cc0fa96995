package clientprops

import (
	"cmp"
	"errors"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/assignkit/assignkit/internal/lazy"
)

const strimziHandler = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"

// strimziOption matches the oauth.* options that have an effect.
var strimziOption = lazy.Regexp(`^oauth\.(client\.(id|secret)|token\.endpoint\.uri|scope|audience|refresh\.token|` +
	`access\.token(\.location)?|password\.grant\.(username|password)|sasl\.extension\..+|` +
	`client\.credentials\.grant\.type|` +
	`ssl\.(truststore\.(location|password|type|certificates)|endpoint\.identification\.algorithm))$`)

// usesStrimzi reports whether the JAAS options are meant for Strimzi's handler.
func (p Properties) usesStrimzi(options Properties) bool {
	return p["sasl.login.callback.handler.class"] == strimziHandler ||
		p["sasl.oauthbearer.token.endpoint.url"] == "" && len(options.under("oauth.")) > 0
}

// strimziProvider builds a token provider from Strimzi's JAAS options. The keys
// of o omit the prefix "oauth.".
func strimziProvider(o Properties) (*tokenProvider, error) {
	t := &tokenProvider{token: o["access.token"], extensions: o.under("sasl.extension.")}
	if path := o["access.token.location"]; path != "" {
		t.endpoint = &url.URL{Scheme: "file", Path: path}
	}
	if t.token != "" || t.endpoint != nil {
		return t, nil
	}
	var err error
	t.endpoint, err = url.Parse(o["token.endpoint.uri"])
	if err != nil || o["client.id"] == "" ||
		t.endpoint.Scheme != "https" && t.endpoint.Scheme != "http" {
		return nil, errors.New("sasl.jaas.config needs oauth.client.id and an https: or http: " +
			"oauth.token.endpoint.uri, or oauth.access.token (OAUTH_* variables are not read)")
	}
	form := url.Values{}
	switch user, password := o["password.grant.username"], o["password.grant.password"]; {
	case cmp.Or(o["client.assertion"], o["client.assertion.location"]) != "":
		return nil, unsupported("oauth.client.assertion", "use oauth.client.secret or oauth.access.token.location")
	case o["refresh.token.location"] != "":
		return nil, unsupported("oauth.refresh.token.location", "use oauth.refresh.token")
	case o["refresh.token"] != "":
		form = url.Values{"grant_type": {"refresh_token"}, "refresh_token": {o["refresh.token"]}}
	case user != "":
		form = url.Values{"grant_type": {"password"}, "username": {user}, "password": {password}}
	case o["client.secret"] == "":
		return nil, errors.New("sasl.jaas.config needs oauth.client.secret, oauth.refresh.token or " +
			"oauth.password.grant.username")
	case o["client.credentials.grant.type"] != "":
		form.Set("grant_type", o["client.credentials.grant.type"])
	}
	if o["audience"] != "" {
		form.Set("audience", o["audience"])
	}
	t.grant = clientcredentials.Config{
		ClientID: o["client.id"], ClientSecret: o["client.secret"], Scopes: strings.Fields(o["scope"]),
		TokenURL: t.endpoint.String(), EndpointParams: form, AuthStyle: oauth2.AuthStyleInHeader,
	}
	if t.grant.ClientSecret == "" { // a public OAuth client has no secret
		t.grant.AuthStyle = oauth2.AuthStyleInParams
	}
	return t, t.configureTransport(o)
}
