package clientprops_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/assignkit/assignkit/clientprops"
)

const (
	saslSSL = "security.protocol=SASL_SSL\n"
	plain   = saslSSL + "sasl.mechanism=PLAIN\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
	oauth = saslSSL + "sasl.mechanism=OAUTHBEARER\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func write[T string | []byte](t *testing.T, content T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return filepath.ToSlash(path)
}

func load(t *testing.T, text string) *sarama.Config {
	t.Helper()
	_, c, err := clientprops.Load(write(t, text))
	if err == nil {
		err = c.Validate()
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// refused checks that loading fails with an error that contains the expected
// text and no secret.
func refused(t *testing.T, text, want string) error {
	t.Helper()
	_, _, err := clientprops.Load(write(t, text))
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToLower(err.Error()), "-secret") {
		t.Errorf("%q: got %v, want %q", text, err, want)
	}
	return err
}

func TestEncodings(t *testing.T) {
	const text = "bootstrap.servers = SASL_SSL://a:1, b:2,\n# comment\nclient.id: app\n" +
		plain + "\\\n  username=\"u\" \\\n  password=\"m²-µ\";\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	for name, content := range map[string]string{
		"UTF-8":           text,
		"escapes":         strings.Replace(text, "²", `\u00b2`, 1),
		"BOM and CRLF":    "\ufeff" + windows,
		"CR":              strings.ReplaceAll(text, "\n", "\r"),
		"trailing spaces": strings.ReplaceAll(text, "\n", " \t\r\n"),
		"last backslash":  strings.TrimSpace(text) + `\`,
		"ISO 8859-1":      must(charmap.ISO8859_1.NewEncoder().String(text)),
		"UTF-16LE":        must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)),
		"UTF-16BE":        must(unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(windows)),
	} {
		brokers, c, err := clientprops.Load(write(t, content))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !slices.Equal(brokers, []string{"a:1", "b:2"}) || c.ClientID != "app" || !c.Net.TLS.Enable ||
			c.Net.SASL.Password != "m²-µ" {
			t.Errorf("%s: %q, %q, %+v", name, brokers, c.ClientID, c.Net.SASL)
		}
	}
}

func TestJAASValues(t *testing.T) {
	for options, want := range map[string]string{
		`password="a b;c=d#e//f";`:                "a b;c=d#e//f",
		`password='it"s';`:                        `it"s`,
		`password = bare-word_1$ ;`:               "bare-word_1$",
		`password="q\\"b\\\\t\\t\\101";`:          "q\"b\\t\tA",
		`/* password="no" */ password="x"; // hi`: "x",
		`password="${not:expanded}";`:             "${not:expanded}",
		`password="\ud83d\ude00";`:                "\U0001f600",
	} {
		if got := load(t, plain+`username="u" `+options).Net.SASL.Password; got != want {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func TestUnusedSettingsAreIgnored(t *testing.T) {
	c := load(t, "security.protocol=plaintext\nsasl.mechanism=AWS_MSK_IAM\nssl.truststore.location=missing\ngroup.id=g")
	if c.Net.TLS.Enable || c.Net.SASL.Enable {
		t.Errorf("%+v", c.Net)
	}
	load(t, "")
}

func TestUnsupported(t *testing.T) {
	const login = plain + `username="u" password="my-secret";` + "\n"
	for text, want := range map[string]string{
		saslSSL + "sasl.mechanism=AWS_MSK_IAM":                                              "MSK IAM",
		oauth + ";\nsasl.login.callback.handler.class=software.amazon.msk.auth.iam.Handler": "MSK IAM",

		login + "sasl.client.callback.handler.class=com.example.Handler":        "sasl.client.callback.handler.class",
		login + "ssl.engine.factory.class=com.example.Factory":                  "ssl.engine.factory.class",
		login + "config.providers=file\nssl.key.password=${file:/my-secret:pw}": "config provider in ssl.key.password",
		login + "sasl.mechanism=":                                               "sasl.mechanism GSSAPI",
		login + "ssl.keystore.type=PKCS11":                                      "PKCS11",
		login + "ssl.enabled.protocols=TLSv1.1":                                 "allow TLSv1.2",
		login + "ssl.cipher.suites=TLS_RSA_WITH_RC4_128_SHA":                    "cipher suite",
		oauth + ";\nsasl.oauthbearer.assertion.file=jwt":                        "client secret",
		login + "ssl.crl.location=crl.pem":                                      "revocation",
		saslSSL + "sasl.jaas.config=${file:/my-secret:a}":                       "config provider",
		plain + "password=${env:my-secret};":                                    "config provider",
		plain + `username="u" password="my-secret" tokenauth=true;`:             "delegation token",
	} {
		if err := refused(t, text, want); !errors.Is(err, clientprops.ErrUnsupported) {
			t.Errorf("%q: %v is not ErrUnsupported", text, err)
		}
	}
}

func TestMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"security.protocol=SASL-SSL \\\nssl.key.password=my-secret":         "more text follows",
		`security.protocol="SSL"`:                                           `="SSL" is not`,
		saslSSL + "ssl.keystore.location=k \\\nssl.key.password=my-secret":  "its own line",
		saslSSL + "ssl.keystore.location=k\\\nssl.key.password : my-secret": "its own line",
		strings.TrimPrefix(plain, saslSSL) + `password="my-secret";`:        "without security.protocol",
		"consumer.security.protocol=SSL":                                    "without security.protocol",
		saslSSL:                                                             "is missing",
		plain + `username="u" password=“my-secret word”;`:                   "typographic quotes",
		plain + `username="u" password="my-secret;`:                         "unclosed quote",
		plain + `username="u" password="my-secret"; Other required;`:        "one login module",
		plain + "\n" + `username="u" password="my-secret";`:                 "lacks a backslash",
		saslSSL + "sasl.jaas.config=${JAAS}":                                "not filled in",
		saslSSL + "sasl.jaas.config='A required;'":                          "is in quotes",
		saslSSL + "sasl.jaas.config=/etc/jaas.conf":                         "names a file",
		saslSSL + "sasl.jaas.config=KafkaClient { A required; };":           "between the braces",
		saslSSL + "sasl.jaas.config=A password=my-secret;":                  "class and a flag",
		plain + `username="u", password="my-secret";`:                       "no commas",
		saslSSL + "ssl.truststore.locaton=x":                                "did you mean",
		oauth + `clientSecret="my-secret";`:                                 "token.endpoint.url",
		oauth + ";\nsasl.oauthbearer.token.endpoint.url=http://127.0.0.1":   "clientId and clientSecret",
		saslSSL + `ssl.keystore.location=C:\users\my-secret`:                "Line 2",
		"KafkaClient {\n  password=\"my-secret\";\n};":                      "no Kafka client settings",
	} {
		refused(t, text, want)
	}
}

// Applications that import only package consumer must not depend on these
// libraries.
func TestConsumerDoesNotImportLibraries(t *testing.T) {
	deps := func(pkg string) string { return string(must(exec.Command("go", "list", "-deps", pkg).Output())) }
	ours, consumer := deps("."), deps("../consumer")
	for _, name := range []string{"magiconair/properties", "go-pkcs12", "keystore-go", "x/oauth2", "youmark/pkcs8"} {
		if !strings.Contains(ours, name) || strings.Contains(consumer, name) {
			t.Errorf("%s must be a dependency of clientprops, and not of consumer", name)
		}
	}
}
