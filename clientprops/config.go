package clientprops

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/lazy"
)

// ErrUnsupported marks a security setting that this package cannot honour,
// such as a Java class to load. The error names the setting and an alternative.
var ErrUnsupported = errors.New("not supported")

// Load is [Read], followed by [Properties.Brokers] and [Properties.Config].
// It logs [Properties.Warnings] to the default logger.
func Load(path string) (brokers []string, config *sarama.Config, err error) {
	p, err := Read(path)
	if err != nil {
		return nil, nil, err
	}
	for _, warning := range p.Warnings() {
		slog.Warn("client properties have a doubtful setting", "file", path, "warning", warning)
	}
	config, err = p.Config()
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return p.Brokers(), config, nil
}

// Config returns Sarama's defaults with the client id, isolation level, TLS and
// SASL settings of p. It reads keystores and truststores, resolving relative
// paths against the working directory as Java does. It opens no connection:
// OAuth tokens are fetched later, during SASL authentication.
func (p Properties) Config() (*sarama.Config, error) {
	p = p.withJavaNames()
	if err := p.checkTypography(); err != nil {
		return nil, err
	}
	if err := p.checkTrailingText(); err != nil {
		return nil, err
	}

	protocol := strings.ToUpper(p["security.protocol"])
	if !slices.Contains([]string{"", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol) {
		return nil, fmt.Errorf("security.protocol=%s is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, without quotes",
			word(protocol))
	}
	c := sarama.NewConfig()
	c.ClientID = cmp.Or(p["client.id"], c.ClientID)
	c.Net.TLS.Enable, c.Net.SASL.Enable = strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL")
	if strings.EqualFold(p["isolation.level"], "read_committed") {
		c.Consumer.IsolationLevel = sarama.ReadCommitted // or Sarama would deliver aborted records
	}
	err := p.check()
	if err == nil && c.Net.TLS.Enable {
		c.Net.TLS.Config, err = p.tlsConfig()
	}
	if err == nil && c.Net.SASL.Enable {
		err = p.configureSASL(c)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// refusals lists unsupported settings that must cause an error. Each pattern is
// matched against "key=value".
var refusals = []struct {
	setting func() *regexp.Regexp
	advice  string
}{
	{
		lazy.Regexp(`(?s)^sasl\..*(software\.amazon\.msk|=AWS_MSK_IAM$)`),
		"MSK IAM needs an AWS signer; use SCRAM or mutual TLS, or OAUTHBEARER with a signed token in a file",
	}, {
		lazy.Regexp(`^sasl\.[a-z.]*\.class=`),
		"a Java class cannot be loaded; use OAuth client credentials, or a token in a file",
	}, {
		lazy.Regexp(`^sasl\.oauthbearer\.(assertion\.|grant\.type=.*(?i:jwt-bearer))`),
		"use a client secret instead of an assertion, or a token in a file",
	}, {
		lazy.Regexp(`^sasl\.oauthbearer\.metadata\.authentication\.type=[^nN]`), // any value except "none"
		"use a client secret instead of a cloud's metadata service, or a token in a file",
	}, {
		lazy.Regexp(`^ssl\.engine\.factory\.class=`),
		"a Java class cannot be loaded; use PEM, PKCS12 or JKS files",
	}, {
		lazy.Regexp(`^ssl\.crl\.location=`),
		"revocation lists are not checked; remove the setting to connect without one",
	},
}

var (
	// builtIn matches the Kafka classes that this package reimplements.
	builtIn = lazy.Regexp(`^org\.apache\.kafka\.common\.security\.[a-z.]+\.(OAuthBearerLoginCallbackHandler|` +
		`(Default|ClientCredentials|File)JwtRetriever|(Default|Client)JwtValidator|` +
		`DefaultSslEngineFactory|DefaultLogin)$`)
	needsProtocol = lazy.Regexp(`^(sasl\.(jaas|mechanism|username)|ssl\.(key|trust)store\.)|security.protocol`)
	placeholder   = lazy.Regexp(`\$\{[^}]+:[^}]*\}`)
	firstWord     = lazy.Regexp(`^["']?[\w.$-]*["']?`)
)

// check rejects settings that this package would silently ignore or misread.
// Like Java, it skips the ssl.* and sasl.* settings that security.protocol does
// not use.
func (p Properties) check() error {
	keys := slices.Sorted(maps.Keys(p))
	for _, key := range keys {
		if meant := p.misspelled(key); p.secures(meant) {
			return fmt.Errorf("there is no setting %q; did you mean %s?", key, meant)
		}
	}
	for _, key := range keys {
		value := p[key]
		if value != "" && p["security.protocol"] == "" && needsProtocol().MatchString(key) {
			return fmt.Errorf("%s has no effect without security.protocol; set that, for example to SASL_SSL",
				word(key))
		}
		used := p.secures(key) || key == "bootstrap.servers"
		if !used || value == "" || value == strimziHandler || builtIn().MatchString(value) {
			continue
		}
		if p["config.providers"] != "" && placeholder().MatchString(value) {
			return unsupported("the config provider in "+word(key), "write the value itself into the file")
		}
		for _, r := range refusals {
			if r.setting().MatchString(key + "=" + value) {
				return unsupported(word(key), r.advice)
			}
		}
	}
	return nil
}

// secures reports whether key is a security setting that applies under the
// configured security.protocol.
func (p Properties) secures(key string) bool {
	protocol := strings.ToUpper(p["security.protocol"])
	return key == "security.protocol" || strings.HasPrefix(key, "ssl.") && strings.HasSuffix(protocol, "SSL") ||
		strings.HasPrefix(key, "sasl.") && strings.HasPrefix(protocol, "SASL")
}

// essential lists the settings that are checked for misspellings, because
// ignoring them would change how the client connects.
var essential = strings.Fields(`bootstrap.servers security.protocol sasl.mechanism sasl.jaas.config ssl.key.password
	ssl.truststore.location ssl.truststore.password ssl.keystore.location ssl.keystore.password
	ssl.endpoint.identification.algorithm`)

// misspelled returns the setting that key is probably a typo for, or "". The
// candidates are the settings in [essential] that p does not set. A candidate
// matches if it differs from key only in case, separators or two adjacent
// characters.
func (p Properties) misspelled(key string) string {
	for _, name := range essential {
		a, b := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(key)), name
		for a != "" && b != "" && a[0] == b[0] {
			a, b = a[1:], b[1:]
		}
		for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
			a, b = a[:len(a)-1], b[:len(b)-1]
		}
		// sasl.mechanisms is not a typo, but librdkafka's name for the setting.
		if _, set := p[name]; !set && max(len(a), len(b)) <= 2 && key != "sasl.mechanisms" {
			return name
		}
	}
	return ""
}

func unsupported(what, advice string) error {
	return fmt.Errorf("%s is %w: %s", what, ErrUnsupported, advice)
}

// word returns the part of a value that an error may show. A stray backslash
// appends the next line to a value, and that line may hold a password.
func word(value string) string { return firstWord().FindString(value) }

// Warnings describes settings that [Properties.Config] accepts, but that are
// unsafe or probably do not have the intended effect. The warnings never
// include a setting's value.
func (p Properties) Warnings() []string {
	var warnings []string
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	p = p.withJavaNames()
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch meant := p.misspelled(key); {
		case meant != "" && !p.secures(meant):
			warn("ignoring the unknown setting %q; did you mean %s?", key, meant)
		case p["security.protocol"] == "" && strings.HasPrefix(key, "ssl.") && librdkafkaLine().MatchString(key+"="):
			warn("%s has no effect without security.protocol", word(key))
		case !p.secures(key) || p[key] == "":
		case p["config.providers"] == "" && placeholder().MatchString(p[key]):
			warn("%s seems to name a config provider, but is read literally", word(key))
		case key == "sasl.username" && p["sasl.jaas.config"] != "":
			warn("ignoring sasl.username, because sasl.jaas.config is set")
		case slices.Contains(ignored, key):
			warn("ignoring %s, which is not supported", key)
		}
	}
	if p.secures("ssl.") && p.skipsVerification() {
		warn("%s=false accepts any certificate, including an attacker's", verification)
	}
	if _, options, err := parseJAAS(p["sasl.jaas.config"]); err == nil && p.secures("sasl.") {
		for _, key := range slices.Sorted(maps.Keys(options)) {
			if strings.HasPrefix(key, "oauth.") && (!p.usesStrimzi(options) || !strimziOption().MatchString(key)) {
				warn("ignoring the option %s in sasl.jaas.config", word(key))
			}
		}
	}
	return append(warnings, p.pastedWarnings()...)
}

var ignored = strings.Fields(`sasl.kerberos.kinit.cmd sasl.oauthbearer.config ssl.curves.list ssl.sigalgs.list
	ssl.providers ssl.engine.location ssl.ca.certificate.stores`)
