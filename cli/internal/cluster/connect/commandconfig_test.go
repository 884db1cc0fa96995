package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const scramProperties = `bootstrap.servers=file:9093
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password="file-pw";
`

func TestCommandConfigPrecedence(t *testing.T) {
	t.Setenv("ASSIGNKIT_BROKERS", "env:1")
	t.Setenv("ASSIGNKIT_SASL_PASSWORD", "env-pw")
	t.Setenv("ASSIGNKIT_PROFILE", "unused")
	password := write(t, "password", "flag-pw")
	for _, test := range []struct{ extra, flags, want string }{
		{"", "", "[file:9093] true SCRAM-SHA-512 app file-pw"},
		{"bootstrap.servers=", "", "[env:1] true SCRAM-SHA-512 app file-pw"},
		{"", "--brokers flag:1 --sasl-user me", "[flag:1] true SCRAM-SHA-512 me file-pw"},
		{"", "--sasl-password-file " + password, "[file:9093] true SCRAM-SHA-512 app flag-pw"},
		{"", "--sasl scram-sha-512", "[file:9093] true SCRAM-SHA-512 app file-pw"},
		{"sasl.mechanism=AWS_MSK_IAM", "--sasl PLAIN --sasl-user me", "[file:9093] true PLAIN me env-pw"},
		{"ssl.keystore.location=missing", "--tls=false --sasl none", "[file:9093] false  "},
		{"security.protocol=SASL_PLAINTEXT", "--tls", "[file:9093] true SCRAM-SHA-512 app file-pw"},
		{"sasl.mechanism=AWS_MSK_IAM", "", "MSK IAM"},
		{"bootstrap.servers=a:1,\\\npassword=file-pw", "", "bootstrap.servers is not a list of HOST:PORT"},
		{"", "--profile prod", "leave out --profile"},
	} {
		file := write(t, "client.properties", scramProperties+test.extra)
		o, _ := parse(t, append(strings.Fields(test.flags), "--command-config", file)...)
		r, err := o.resolve(nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %t %s %s %s", r.brokers, *r.tls, r.mechanism, r.user, r.password.Reveal())
		}
		if !o.Given() || !strings.Contains(got, test.want) || err != nil && strings.Contains(got, "-pw") {
			t.Errorf("%q with %q: got %s, want %s", test.extra, test.flags, got, test.want)
		}
	}
}

func TestCommandConfigTLS(t *testing.T) {
	authority, other := kafkatest.NewAuthority(t), kafkatest.NewAuthority(t)
	conf := serverTLS(t, authority.Issue(t, "broker", time.Time{}, "kafka.example.com"))
	conf.MinVersion = tls.VersionTLS13
	addr := fake(t, kfake.TLS(conf), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "app", "file-pw"))
	for _, test := range []struct {
		truststore, flags string
		want              error
	}{
		{authority.File, "", nil},
		{other.File, "", ErrCertificate},
		{other.File, "--tls-insecure", nil},
		{"missing", "--tls-ca " + authority.File, nil},
		{authority.File, "--tls-ca " + other.File, ErrCertificate},
		{authority.File, "--tls-server-name other.example.com", ErrCertificate},
		{authority.File, "--tls-insecure=false", ErrCertificate},
		{authority.File, "--sasl-user other", ErrCredentials},
	} {
		file := write(t, "client.properties", scramProperties+
			"ssl.endpoint.identification.algorithm=\nssl.truststore.location="+filepath.ToSlash(test.truststore))
		args := append(strings.Fields(test.flags), "--brokers", addr, "--command-config", file)
		_, _, err := dial(t, t.Context(), args...)
		if !errors.Is(err, test.want) {
			t.Errorf("%s with %q: got %v, want %v", test.truststore, test.flags, err, test.want)
		}
	}
}

func TestCancelWhileFetchingToken(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		r.ParseForm()
		cancel()
		select {
		case <-returned:
		case <-r.Context().Done():
			t.Error("Dial waited for the token request to time out")
		}
	}))
	defer endpoint.Close()
	defer close(returned)
	addr := controlled(t, kmsg.SASLHandshake.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		return r.ResponseKind(), nil, true
	})
	file := write(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"+
		"sasl.jaas.config=OAuthBearerLoginModule required clientId=a clientSecret=b;\n"+
		"sasl.oauthbearer.token.endpoint.url="+endpoint.URL)
	if _, _, err := dial(t, ctx, "--brokers", addr, "--command-config", file); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestCommandConfigAdvice(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const login = "sasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required"
		const options = " username=a password=secret1;"
		open := plainOnly(t, say("")) // Kafka closes the connection on a ClientHello
		guarded := fake(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "a", "other"))
		for _, test := range []struct{ addr, text, flags, want string }{
			{open, "security.protocol=SASL_SSL\n" + login + options, "", "set security.protocol=SASL_PLAINTEXT in "},
			{open, "security.protocol=PLAINTEXT", "--tls", "remove --tls"},
			{guarded, "security.protocol=SASL_PLAINTEXT\n" + login + options, "", "check the sasl.* settings of "},
			{open, "bootstrap-server=x\nsecurity.protocol=SSL", "", "ignoring the unknown setting"},
			{open, "security.protocl=SSL", "", "did you mean security.protocol?"},
			{open, "security.protocol=SASL_SSL\n" + login + "\n" + options, "", "backslash"},
		} {
			file := write(t, "client.properties", test.text)
			args := append(strings.Fields(test.flags), "--brokers", test.addr, "--command-config", file)
			const timeout = time.Second
			_, warnings, err := dial(t, t.Context(), append(args, "--timeout", timeout.String())...)
			got := fmt.Sprint(warnings, err)
			if strings.Contains(got, "secret1") {
				t.Errorf("the password is in %s", got)
			}
			flags := strings.Contains(got, "--tls") || strings.Contains(got, "--sasl")
			if !strings.Contains(got, test.want) || flags != (test.flags != "") {
				t.Fatalf("%q: got %s, want %s", test.text, got, test.want)
			}
		}
	})
}
