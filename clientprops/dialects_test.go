package clientprops_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/clientprops"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestLibrdkafka(t *testing.T) {
	ca := kafkatest.NewAuthority(t)
	own := ca.Issue(t, "client", time.Time{})
	caPEM := string(must(os.ReadFile(ca.File)))
	base := "security.protocol=sasl_ssl\r\nsasl.password=a\\u\"#=\\\r\nsasl.username=CORP\\tom\n" +
		"sasl.mechanisms=SCRAM-SHA-256\nssl.certificate.location=" + own.Cert + "\nssl.key.location=" + own.Key + "\n"
	// Each value says whether the TLS config has custom root CAs, verifies the
	// host name, and verifies only the certificate chain.
	for extra, want := range map[string]string{
		"ssl.ca.location=" + ca.File:                          "true true false",
		"ssl.ca.location=" + filepath.Dir(write(t, caPEM)):    "true true false",
		"ssl.ca.pem=" + strings.ReplaceAll(caPEM, "\n", `\n`): "true true false",
		"ssl.ca.location=probe":                               "false true false",
		"ssl.endpoint.identification.algorithm=none":          "false false true",
		"enable.ssl.certificate.verification=false":           "false false false",
	} {
		n := load(t, base+extra).Net
		c := n.TLS.Config
		if got := fmt.Sprint(c.RootCAs != nil, !c.InsecureSkipVerify, c.VerifyConnection != nil); got != want ||
			len(c.Certificates) != 1 || n.SASL.User != `CORP\tom` || n.SASL.Password != `a\u"#=\` {
			t.Errorf("%s: %s, %+v", extra, got, n.SASL)
		}
	}
	java := plain + "username=u password=p;\nenable.ssl.certificate.verification=false"
	if load(t, java).Net.TLS.Config.InsecureSkipVerify {
		t.Error("a Java file turned verification off")
	}
	refused(t, base+"ssl.ca.location="+own.Key, "ssl.ca.location: no PEM certificate")
	refused(t, base+"ssl.key.location=", "no private key")
	refused(t, base+"ssl.key.location=-----BEGIN my-secret", "only a path")
	refused(t, base+"sasl.mechanisms=SCRAM", "the SASL mechanism SCRAM is not")
	refused(t, base+"sasl.mechanisms=", "needs sasl.mechanism")
}

func TestOAuthDialects(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		r.ParseForm()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s:%s %s"}`, id, secret, r.PostForm.Encode())
	}))
	defer server.Close()
	strimzi := "sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n" +
		oauth + `oauth.sasl.extension.k=v oauth.client.id=a oauth.token.endpoint.uri="` + server.URL + `" `
	librdkafka := saslSSL + strings.ReplaceAll("sasl.mechanisms=OAUTHBEARER method=oidc client.id=a client.secret=b "+
		"scope=s extensions=k=v token.endpoint.url="+server.URL, " ", "\nsasl.oauthbearer.")
	for _, c := range [][2]string{
		{librdkafka, "a:b grant_type=client_credentials&scope=s"},
		{strimzi + "oauth.client.secret=b oauth.audience=x oauth.scope=s;",
			"a:b audience=x&grant_type=client_credentials&scope=s"},
		{strimzi + "oauth.refresh.token=r;", ": client_id=a&grant_type=refresh_token&refresh_token=r"},
		{strimzi + "oauth.password.grant.username=u oauth.password.grant.password=p;",
			": client_id=a&grant_type=password&password=p&username=u"},
		{strimzi + "oauth.client.secret=b oauth.client.credentials.grant.type=own;", "a:b grant_type=own"},
		{strimzi + "oauth.access.token=given;", "given"},
		{strimzi + `oauth.access.token.location="` + write(t, "stored\n") + `";`, "stored"},
	} {
		token := must(load(t, c[0]).Net.SASL.TokenProvider.Token())
		if token.Token != c[1] || token.Extensions["k"] != "v" {
			t.Errorf("got %s, %v, want %s", token.Token, token.Extensions, c[1])
		}
	}
	const option = "\nsasl.oauthbearer."
	load(t, librdkafka+option+"grant.type=client_credentials"+option+"metadata.authentication.type=none")
	refused(t, librdkafka+option+"grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer", "grant.type is not")
	refused(t, librdkafka+option+"metadata.authentication.type=azure_imds", "authentication.type is not")
	refused(t, strimzi+";", "needs oauth.client.secret")
	refused(t, strimzi+"oauth.client.assertion=my-secret;", "oauth.client.assertion is not supported")
	refused(t, strimzi+"oauth.client.secret=b oauth.ssl.truststore.location=missing;", "open missing")
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"bootstrap-server=a:1":                               "did you mean bootstrap.servers?",
		ssl + "sasl.mechansim=PLAIN":                         "did you mean sasl.mechanism?",
		"ssl.ca.location=ca.pem":                             "no effect",
		ssl + "enable.ssl.certificate.verification=false":    "any certificate",
		plain + `username=u password="${env:my-secret}";`:    "read literally",
		oauth + "oauth.access.token=my-secret oauth.scop=x;": "oauth.scop",
	} {
		p := must(clientprops.Read(write(t, text)))
		must(p.Config())
		if w := p.Warnings(); len(w) != 1 || !strings.Contains(w[0], want) || strings.Contains(w[0], "-secret") {
			t.Errorf("%q: got %q, want %s", text, w, want)
		}
	}
}
