package clientprops

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/kafka/scram"
	"github.com/assignkit/assignkit/internal/lazy"
)

const (
	hostCheck    = "ssl.endpoint.identification.algorithm"
	verification = "enable.ssl.certificate.verification"
)

var (
	librdkafkaLine = lazy.Regexp(`(?m)^\s*(ssl\.(ca|certificate|key)\.(location|pem)|` +
		`sasl\.(mechanisms|username|password|kerberos\.keytab|oauthbearer\.client\.secret))\s*=`)
	javaLine    = lazy.Regexp(`(?m)^\s*(sasl\.jaas\.config|ssl\.truststore\.)`)
	literalLine = lazy.Regexp(`(?m)^\s*[a-z.]+\.(username|password|secret|location|keytab)\s*=.*`)
)

// keepBackslashes escapes the backslashes in the credentials and paths of a
// librdkafka file, because kcat reads them literally.
func keepBackslashes(text []byte) []byte {
	displayed := asDisplayed(string(text))
	if !librdkafkaLine().MatchString(displayed) || javaLine().MatchString(displayed) {
		return text
	}
	var escaped []byte
	for line := range bytes.Lines(text) {
		if literalLine().MatchString(asDisplayed(string(line))) {
			line = bytes.ReplaceAll(line, []byte(`\`), []byte(`\\`))
		}
		escaped = append(escaped, line...)
	}
	return escaped
}

// withJavaNames returns a copy of p in which each missing Java setting takes
// the value of its librdkafka equivalent.
func (p Properties) withJavaNames() Properties {
	q := Properties{}
	maps.Copy(q, p)
	for java, alias := range map[string]string{
		"sasl.mechanism": "sasl.mechanisms", "bootstrap.servers": "metadata.broker.list",
	} {
		if p[java] == "" && p[alias] != "" {
			q[java] = p[alias]
		}
	}
	if strings.EqualFold(p[hostCheck], "none") {
		q[hostCheck] = ""
	}
	return q
}

// skipsVerification reports whether certificate verification is turned off. It
// returns false for a Java client's file, because Java always verifies.
func (p Properties) skipsVerification() bool {
	verify, err := strconv.ParseBool(strings.ToLower(p[verification]))
	return err == nil && !verify && !slices.ContainsFunc(slices.Collect(maps.Keys(p)), javaLine().MatchString)
}

// librdkafkaLogin returns the JAAS module and options that mean the same as
// librdkafka's sasl.* settings.
func (p Properties) librdkafkaLogin(mechanism string) (module string, options Properties, err error) {
	const prefix = "sasl.oauthbearer."
	switch {
	case mechanism == sarama.SASLTypeOAuth:
		options = Properties{
			"clientId":        p[prefix+"client.id"],
			"clientSecret":    p[prefix+"client.secret"],
			"ssl.ca.location": p["https.ca.location"],
			"ssl.ca.pem":      p["https.ca.pem"],
		}
		for _, extension := range strings.FieldsFunc(p[prefix+"extensions"], func(r rune) bool { return r == ',' }) {
			name, value, ok := strings.Cut(strings.TrimSpace(extension), "=")
			if !ok {
				return "", nil, errors.New(prefix + "extensions must be a list of NAME=VALUE")
			}
			options["extension_"+name] = value
		}
		return "OAuthBearerLoginModule", options, nil

	case mechanism != sarama.SASLTypeGSSAPI && mechanism != sarama.SASLTypePlaintext &&
		scram.For(sarama.SASLMechanism(mechanism)) == nil:
		return "", nil, unsupported("the SASL mechanism "+word(mechanism),
			"use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI")

	case mechanism != sarama.SASLTypeGSSAPI && p["sasl.username"] != "" && p["sasl.password"] != "":
		// configureSASL accepts this module for SCRAM too.
		return "PlainLoginModule", Properties{"username": p["sasl.username"], "password": p["sasl.password"]}, nil

	case mechanism == sarama.SASLTypeGSSAPI && p["sasl.username"] != "":
		// GSSAPI is the default, so the mechanism was probably left out.
		return "", nil, errors.New("sasl.username needs sasl.mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")

	case mechanism == sarama.SASLTypeGSSAPI &&
		p["sasl.mechanisms"]+p["sasl.kerberos.keytab"]+p["sasl.kerberos.principal"] != "":
		// Offer both sources: kerberosConfig uses the keytab if there is one,
		// and otherwise the ticket cache.
		options = Properties{
			"serviceName":    cmp.Or(p["sasl.kerberos.service.name"], "kafka"),
			"useTicketCache": "true",
			"useKeyTab":      "true",
			"keyTab":         p["sasl.kerberos.keytab"],
			"principal":      p["sasl.kerberos.principal"],
		}
		if options["keyTab"] != "" && options["principal"] == "" {
			options["principal"] = "kafkaclient" // librdkafka's default
		}
		return "Krb5LoginModule", options, nil

	case mechanism == sarama.SASLTypeGSSAPI:
		return "", nil, errors.New("sasl.jaas.config is missing, and so is librdkafka's sasl.kerberos.principal " +
			"(a separate JAAS file is not read)")
	}

	return "", nil, errors.New("sasl.jaas.config is missing, and so is librdkafka's sasl.username or sasl.password " +
		"(a separate JAAS file is not read)")
}

// openPEM reads librdkafka's settings PREFIX.location and PREFIX.pem, for each
// of the prefixes, into one store. It returns nil if none of these settings has
// a value.
func (p Properties) openPEM(prefixes ...string) (*store, error) {
	var s *store
	for _, prefix := range prefixes {
		path, inline := p[prefix+".location"], p[prefix+".pem"]
		// Skip unset settings. The path "probe" selects the system's CA
		// certificates.
		if inline == "" && (path == "" || path == "probe" && prefix == "ssl.ca") {
			continue
		}
		s = cmp.Or(s, &store{})
		text, err := readPEM(path)
		if err == nil {
			err = s.addPEM(append(text, inline...), p["ssl.key.password"], prefix == "ssl.key")
		}
		if err == nil && len(s.certs) == 0 && prefix != "ssl.key" {
			err = errors.New("no PEM certificate found")
		}
		if err != nil && path == "" {
			return nil, fmt.Errorf("%s.pem: %w", prefix, err)
		} else if err != nil {
			return nil, fmt.Errorf("%s.location: %w", prefix, err)
		}
	}
	return s, nil
}

// readPEM reads a file, or all files in a directory.
func readPEM(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	} else if secretSetting().MatchString(path) || strings.Contains(path, "-----BEGIN") {
		return nil, errors.New("expected only a path, on its own line")
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return readText(path)
	}
	var all []byte
	for _, entry := range entries {
		name := filepath.Join(path, entry.Name())
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			text, err := readText(name)
			if err != nil && !errors.Is(err, plaintext.ErrEncoding) { // a directory may also hold binary files
				return nil, err
			}
			all = append(all, text...)
			if len(all) > maxFile {
				return nil, errors.New(path + " is larger than 16 MiB")
			}
		}
	}
	return all, nil
}
