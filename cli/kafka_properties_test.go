//go:build kafka

package cli

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

const (
	unicodeUser, unicodePassword = "unicode", "test-m²-µ"

	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
)

// testCommandConfig logs in to the cluster of TestKafkaSecure with
// client.properties files.
func testCommandConfig(t *testing.T, s *suite) {
	dir := t.TempDir()
	makeStores(t, s, dir)
	sasl := "bootstrap.servers=" + s.SecureAddrs()[0] + "\nsecurity.protocol=SASL_SSL\n" +
		"ssl.truststore.type=PEM\nssl.truststore.location=" + s.Authority.File + "\n"
	login := func(mechanism, module, password string) string {
		return sasl + fmt.Sprintf("sasl.mechanism=%s\n"+
			"sasl.jaas.config=org.apache.kafka.common.security.%s required \\\n"+
			"  username=%q \\\n  password=%q;\n", mechanism, module, unicodeUser, password)
	}
	oauth := sasl + "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=" + tokenEndpoint(t) + "\n" +
		"sasl.jaas.config=" + oauthModule + ` clientId="app" extension_logicalCluster="lkc-1" clientSecret=`
	mutual := "bootstrap.servers=" + s.MutualTLSAddrs()[0] + "\nsecurity.protocol=SSL\n"
	stores := func(kind string) string {
		return mutual + fmt.Sprintf("ssl.truststore.location=%s/trust.%s\nssl.truststore.password=store-pw\n"+
			"ssl.keystore.location=%[1]s/key.%[2]s\nssl.keystore.password=store-pw\n", dir, kind)
	}
	pem := mutual + "ssl.truststore.type=PEM\nssl.truststore.location=" + dir + "/trust.pem\n"
	for _, test := range []struct{ name, file, refusal string }{
		{"PLAIN", login("PLAIN", "plain.PlainLoginModule", unicodePassword), ""},
		{"SCRAM-SHA-256", login("SCRAM-SHA-256", "scram.ScramLoginModule", unicodePassword), ""},
		{"SCRAM-SHA-512", login("SCRAM-SHA-512", "scram.ScramLoginModule", unicodePassword), ""},
		{"wrong password", login("SCRAM-SHA-512", "scram.ScramLoginModule", "wrong-pw"),
			"rejected SASL authentication"},
		{"OAUTHBEARER", oauth + `"client-pw";`, ""},
		{"wrong client secret", oauth + `"wrong-pw";`, "getting an OAuth token"},
		{"JKS", stores("jks") + "ssl.key.password=other-pw", ""},
		{"PKCS12", stores("p12") + "ssl.keystore.type=PKCS12\nssl.truststore.type=PKCS12", ""},
		{"PKCS12 as JKS", stores("p12") + "ssl.endpoint.identification.algorithm=", ""},
		{"one PKCS12 file for both", stores("p12") + "ssl.truststore.location=" + dir + "/key.p12", ""},
		{"PEM", pem + "ssl.keystore.type=PEM\nssl.key.password=other-pw\n" +
			"ssl.keystore.location=" + dir + "/key.pem", ""},
		{"no client certificate", pem, "the broker at"},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "client.properties")
			if err := os.WriteFile(path, []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			a := runMain(t.Context(), "", "group", "describe", "billing", "--command-config", path, "--timeout", "30s")
			if (a.code == exitOK) != (test.refusal == "") ||
				strings.Contains(a.out, "orders") != (test.refusal == "") ||
				!strings.Contains(a.errs, test.refusal) || strings.Contains(a.out+a.errs, "-pw") {
				t.Errorf("exit code %d: %s%s", a.code, a.errs, a.out)
			}
		})
	}
}

// makeStores writes a trust store and a key store in the JKS, PKCS12 and PEM
// formats. keytool creates every file except key.pem, because it cannot export
// a key.
func makeStores(t *testing.T, s *suite, dir string) {
	must := func(data []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatalf("%v: %s", err, data)
		}
		return data
	}
	write := func(name string, data []byte) { must(nil, os.WriteFile(filepath.Join(dir, name), data, 0o600)) }
	files := s.Authority.Issue(t, "client", time.Time{})
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	must(nil, err)
	write("seed.p12", must(pkcs12.Modern2023.Encode(pair.PrivateKey, pair.Leaf, nil, "store-pw")))
	write("ca.pem", must(os.ReadFile(s.Authority.File)))
	key := base64.StdEncoding.EncodeToString(must(pkcs8.MarshalPrivateKey(pair.PrivateKey, []byte("other-pw"), nil)))
	write("key.pem", fmt.Appendf(must(os.ReadFile(files.Cert)),
		"-----BEGIN ENCRYPTED PRIVATE KEY-----\n%s\n-----END ENCRYPTED PRIVATE KEY-----\n", key))
	const addCA = "-importcert -alias ca -file ca.pem "
	const addKey = "-importkeystore -srckeystore seed.p12 -srcstorepass store-pw -srcalias 1 "
	for _, args := range []string{
		addCA + "-keystore trust.jks -storetype JKS",
		addCA + "-keystore trust.p12 -storetype PKCS12",
		// Add the CA before the key, so that the client's certificate is not
		// the first entry.
		addCA + "-keystore key.p12 -storetype PKCS12",
		addKey + "-destkeystore key.p12 -deststoretype PKCS12",
		addKey + "-destkeystore key.jks -deststoretype JKS -destkeypass other-pw",
		"-exportcert -rfc -alias ca -keystore trust.jks -file trust.pem",
	} {
		cmd := exec.Command("keytool",
			strings.Fields(args+" -noprompt -storepass store-pw -J-XX:TieredStopAtLevel=1")...)
		cmd.Dir = dir
		must(cmd.CombinedOutput())
	}
}

// tokenEndpoint issues unsigned tokens, which the test broker accepts.
func tokenEndpoint(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id != "app" || secret != "client-pw" {
			http.Error(w, "unknown secret "+secret, http.StatusUnauthorized)
			return
		}
		part, now := base64.RawURLEncoding.EncodeToString, time.Now().Unix()
		claims := fmt.Appendf(nil, `{"sub":"app","iat":%d,"exp":%d}`, now-60, now+3600)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s.%s.","expires_in":3600}`, part([]byte(`{"alg":"none"}`)), part(claims))
	}))
	t.Cleanup(server.Close)
	return server.URL
}
