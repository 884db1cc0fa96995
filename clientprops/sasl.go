package clientprops

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/IBM/sarama"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/assignkit/assignkit/internal/kafka/scram"
	"github.com/assignkit/assignkit/internal/lazy"
)

// configureSASL sets the mechanism and its credentials, from sasl.jaas.config
// or else from librdkafka's settings.
func (p Properties) configureSASL(config *sarama.Config) error {
	// If a line of sasl.jaas.config lacks its backslash, the rest becomes a
	// setting of its own, such as password="x";, with the closing semicolon.
	for key, value := range p {
		if !strings.Contains(key, ".") && strings.HasSuffix(key+value, ";") &&
			p["sasl.jaas.config"] != "" && !strings.HasSuffix(p["sasl.jaas.config"], ";") {
			return errors.New(`sasl.jaas.config lacks a backslash: end each of its lines but the last with \`)
		}
	}

	sasl := &config.Net.SASL
	mechanism := strings.ToUpper(cmp.Or(p["sasl.mechanism"], sarama.SASLTypeGSSAPI))
	module, options, err := parseJAAS(p["sasl.jaas.config"])
	if p["sasl.jaas.config"] == "" {
		module, options, err = p.librdkafkaLogin(mechanism)
	}
	if err != nil {
		return err
	}

	sasl.Mechanism = sarama.SASLMechanism(mechanism)
	sasl.SCRAMClientGeneratorFunc = scram.For(sasl.Mechanism)

	// Ignore the Java package of the login module, because shaded clients
	// rename packages.
	switch class := module[strings.LastIndex(module, ".")+1:]; {
	case class == "Krb5LoginModule" && mechanism == sarama.SASLTypeGSSAPI:
		sasl.GSSAPI, err = p.kerberosConfig(options)
	case class == "OAuthBearerLoginModule" && mechanism == sarama.SASLTypeOAuth:
		sasl.TokenProvider, err = p.tokenProvider(options)
	case class != "PlainLoginModule" && class != "ScramLoginModule",
		mechanism != sarama.SASLTypePlaintext && sasl.SCRAMClientGeneratorFunc == nil:
		err = unsupported(fmt.Sprintf("%s with sasl.mechanism %s", class, word(mechanism)), "set sasl.mechanism to "+
			"PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI (the default), "+
			"with Kafka's login module for it")
	case strings.EqualFold(options["tokenauth"], "true"):
		err = unsupported("tokenauth (a delegation token)", "use the password of a SCRAM user")
	case options["username"] == "" || options["password"] == "":
		err = errors.New("sasl.jaas.config needs the options username and password")
		if typographicQuote().MatchString(p["sasl.jaas.config"]) {
			err = fmt.Errorf("%w (%s)", err, quotesHint)
		}
	default:
		sasl.User, sasl.Password = options["username"], options["password"]
	}
	return err
}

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

// strimziProvider builds a token provider from Strimzi's JAAS options. Their
// keys omit the prefix "oauth.".
func strimziProvider(options Properties) (*tokenProvider, error) {
	// A token that is given inline or in a file needs no OAuth server.
	provider := &tokenProvider{token: options["access.token"], extensions: options.under("sasl.extension.")}
	if path := options["access.token.location"]; path != "" {
		provider.endpoint = &url.URL{Scheme: "file", Path: path}
	}
	if provider.token != "" || provider.endpoint != nil {
		return provider, nil
	}

	var err error
	provider.endpoint, err = url.Parse(options["token.endpoint.uri"])
	if err != nil || options["client.id"] == "" ||
		provider.endpoint.Scheme != "https" && provider.endpoint.Scheme != "http" {
		return nil, errors.New("sasl.jaas.config needs oauth.client.id and an https: or http: " +
			"oauth.token.endpoint.uri, or oauth.access.token (OAUTH_* variables are not read)")
	}

	// The credentials select the grant type. If the form names none, the OAuth
	// library sends client_credentials.
	form := url.Values{}
	switch user, password := options["password.grant.username"], options["password.grant.password"]; {
	case cmp.Or(options["client.assertion"], options["client.assertion.location"]) != "":
		return nil, unsupported("oauth.client.assertion", "use oauth.client.secret or oauth.access.token.location")
	case options["refresh.token.location"] != "":
		return nil, unsupported("oauth.refresh.token.location", "use oauth.refresh.token")
	case options["refresh.token"] != "":
		form = url.Values{"grant_type": {"refresh_token"}, "refresh_token": {options["refresh.token"]}}
	case user != "":
		form = url.Values{"grant_type": {"password"}, "username": {user}, "password": {password}}
	case options["client.secret"] == "":
		return nil, errors.New("sasl.jaas.config needs oauth.client.secret, oauth.refresh.token or " +
			"oauth.password.grant.username")
	case options["client.credentials.grant.type"] != "":
		form.Set("grant_type", options["client.credentials.grant.type"])
	}
	if options["audience"] != "" {
		form.Set("audience", options["audience"])
	}

	provider.grant = clientcredentials.Config{
		ClientID:       options["client.id"],
		ClientSecret:   options["client.secret"],
		Scopes:         strings.Fields(options["scope"]),
		TokenURL:       provider.endpoint.String(),
		EndpointParams: form,
		AuthStyle:      oauth2.AuthStyleInHeader,
	}
	if provider.grant.ClientSecret == "" { // a public OAuth client has no secret
		provider.grant.AuthStyle = oauth2.AuthStyleInParams
	}

	err = provider.configureTransport(options)
	return provider, err
}
