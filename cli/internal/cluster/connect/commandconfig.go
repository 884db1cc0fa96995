package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/clientprops"
)

// readCommandConfig returns the settings in the --command-config file, which is
// used instead of a connection profile. Key stores, trust stores and
// credentials are in the result's properties field.
func (o *Options) readCommandConfig(warn io.Writer) (settings, error) {
	if o.profile != "" || o.file != "" {
		return settings{}, cmdutil.Usage("--command-config replaces a profile; leave out --profile and --config")
	}
	p, err := clientprops.Read(o.commandConfig)
	if err != nil {
		return settings{}, fmt.Errorf("--command-config: %w", err)
	}

	// SASL_PLAINTEXT asks for a login without TLS. PLAINTEXT does not, as it
	// says nothing of the credentials that flags add.
	loginWithoutTLS := strings.EqualFold(p["security.protocol"], "SASL_PLAINTEXT")
	o.flags.override(p)
	if warn != nil {
		for _, warning := range p.Warnings() {
			fmt.Fprintf(warn, "assignctl: warning: %s: %s\n", o.commandConfig, warning)
		}
	}
	c, err := p.Config()
	if brokers := p.Brokers(); err == nil && len(o.flags.brokers) == 0 && brokers != nil {
		// replace the parser's error, which may quote a secret
		if _, invalid := addresses(strings.Join(brokers, ",")); invalid != nil {
			err = errors.New("bootstrap.servers is not a list of HOST:PORT")
		}
	}
	if err != nil {
		return settings{}, fmt.Errorf("--command-config %s: %w", o.commandConfig, err)
	}
	c.ClientID = cmp.Or(p["client.id"], ClientID)
	s := settings{brokers: p.Brokers(), properties: c, mechanism: string(c.Net.SASL.Mechanism), user: c.Net.SASL.User}
	if c.Net.TLS.Enable || loginWithoutTLS {
		s.tls = &c.Net.TLS.Enable
	}
	return s, nil
}

// override removes the properties that the flags in s replace. A missing key
// store or an unsupported SASL setting in the file then causes no error.
func (s settings) override(properties clientprops.Properties) {
	drop := func(prefix string) {
		maps.DeleteFunc(properties, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
	}

	// Also drop librdkafka's verification property. It could turn certificate
	// verification off once the Java properties are removed below.
	if s.tlsCA != "" || s.tlsServerName != "" || s.tlsInsecure != nil || properties["sasl.jaas.config"] != "" {
		drop("enable.ssl.certificate.verification")
	}

	// security.protocol covers both SASL and TLS, and flags can replace either
	// half. A --sasl that only repeats the file's mechanism keeps its login.
	protocol := strings.ToUpper(properties["security.protocol"])
	if s.mechanism != "" && (s.user != "" || s.tokenFile != "" ||
		!strings.EqualFold(s.mechanism, cmp.Or(properties["sasl.mechanism"], properties["sasl.mechanisms"]))) {
		drop("sasl.")
		protocol = strings.TrimPrefix(protocol, "SASL_")
	}
	if s.tls != nil && !*s.tls {
		protocol = strings.Replace(protocol, "SSL", "PLAINTEXT", 1)
	} else if s.tls != nil || s.secures() {
		protocol = strings.Replace(protocol, "PLAINTEXT", "SSL", 1)
	}
	if protocol != "" {
		properties["security.protocol"] = protocol
	}

	// Java and librdkafka have different names for the certificate properties.
	if s.tlsCA != "" {
		drop("ssl.truststore.")
		drop("ssl.ca.")
	}
	if s.tlsCert != "" {
		drop("ssl.keystore.")
		drop("ssl.certificate.")
		drop("ssl.key.")
	}
	if s.tlsServerName != "" || s.tlsInsecure != nil {
		drop("ssl.endpoint.identification.")
	}
}

// advice returns a hint for an error message. If a properties file is in use,
// the hint suggests a setting in that file. If not, it suggests command-line
// flags.
func advice(file, flags, setting string) string {
	if file == "" {
		return flags
	}
	return "set " + setting + " in " + file
}

// protocolSetting returns the property that turns TLS and SASL on or off.
func protocolSetting(tls, sasl bool) string {
	name := "PLAINTEXT"
	if tls {
		name = "SSL"
	}
	if sasl {
		name = "SASL_" + name
	}
	return "security.protocol=" + name
}

// switchTLS returns a hint for an error message. The hint explains how to turn
// TLS on if it is off, or off if it is on.
func (t *target) switchTLS(flags string) string {
	return advice(t.tlsFile, flags, protocolSetting(!*t.tls, t.mechanism != ""))
}

// withoutTLS returns a hint that says how to turn TLS off.
func (t *target) withoutTLS() string {
	if t.mechanism == plain || t.mechanism == oauthBearer {
		return t.switchTLS("use --tls=false, which sends the credentials unencrypted")
	}
	return t.switchTLS("remove --tls")
}

// fileLogin reports whether the SASL settings come from --command-config.
func (s settings) fileLogin() bool { return s.properties != nil && s.properties.Net.SASL.Enable }

// markedTokens wraps a token provider's errors in tokenError, to distinguish
// them from broker errors.
type markedTokens struct{ sarama.AccessTokenProvider }

// Token returns the provider's token.
func (m markedTokens) Token() (*sarama.AccessToken, error) {
	token, err := m.AccessTokenProvider.Token()
	if err != nil {
		return nil, &tokenError{err}
	}
	return token, nil
}
