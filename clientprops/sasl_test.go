package clientprops_test

import (
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
)

func TestOAuth(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/refuse":
			http.Error(w, secret, http.StatusUnauthorized)
		case "/redirect":
			http.Redirect(w, r, "/3600", http.StatusTemporaryRedirect)
		default:
			fmt.Fprintf(w, `{"access_token":"%d %s %s %s %s","expires_in":%s}`,
				requests.Add(1), r.FormValue("grant_type"), id, secret, r.FormValue("scope"), r.URL.Path[1:])
		}
	}))
	defer server.Close()
	ca := write(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	const key = "\nsasl.oauthbearer."
	base := oauth + `clientId="app" clientSecret="a+b-secret" scope="x y" extension_logicalCluster="lkc-1" ` +
		`ssl.truststore.location="` + ca + `";` + "\nsasl.login.callback.handler.class=" +
		"org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler" +
		key + "token.endpoint.url="
	newKeys := key + "client.credentials.client.id=new" + key + "client.credentials.client.secret=pw" + key + "scope=z"
	for rest, want := range map[string]string{ // want is the result of the second Token call
		server.URL + "/3600":                                 "1 client_credentials app a+b-secret x y",
		server.URL + "/3599.87":                              "1 client_credentials app a+b-secret x y",
		server.URL + "/%223599.87%22":                        "1 client_credentials app a+b-secret x y",
		server.URL + "/1e30":                                 "1 client_credentials app a+b-secret x y",
		server.URL + "/-0.5":                                 "2 client_credentials app a+b-secret x y",
		server.URL + "/0":                                    "2 client_credentials app a+b-secret x y",
		server.URL + "/3600" + newKeys:                       "1 client_credentials new pw z",
		server.URL + "/3600" + key + "header.urlencode=true": "1 client_credentials app a%2Bb-secret x y",
		server.URL + "/refuse":                               "HTTP status 401",
		server.URL + "/redirect":                             "HTTP status 307",
		"file:" + write(t, "stored\r\n"):                     "stored",
	} {
		requests.Store(0)
		provider := load(t, base+rest).Net.SASL.TokenProvider
		provider.Token()
		if token, err := provider.Token(); err != nil {
			if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "-secret") {
				t.Errorf("%s: got %v, want %s", rest, err, want)
			}
		} else if token.Token != want || !maps.Equal(token.Extensions, map[string]string{"logicalCluster": "lkc-1"}) {
			t.Errorf("%s: got %q, %v, want %s", rest, token.Token, token.Extensions, want)
		}
	}
}

func TestKerberos(t *testing.T) {
	const module = saslSSL + "sasl.kerberos.service.name=kafka\n" +
		"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "
	t.Setenv("KRB5_CONFIG", write(t, "[libdefaults]\n default_realm = EXAMPLE.COM\n"))
	// This Kerberos ticket cache has file format version 3, the principal
	// me@REALM and no tickets.
	t.Setenv("KRB5CCNAME", "FILE:"+write(t,
		"\x05\x03\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x05REALM\x00\x00\x00\x02me"))
	keys := keytab.New()
	keys.AddEntry("app/host", "EXAMPLE.COM", "password", time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96)
	withKeytab := `useKeyTab=true storeKey=true keyTab="` + write(t, must(keys.Marshal())) + `" `
	for options, want := range map[string]string{
		withKeytab + `principal="app/host";`:                  "keytab app/host@EXAMPLE.COM kafka",
		withKeytab + `principal="app@OTHER" serviceName="k";`: "keytab app@OTHER k",
		`useTicketCache=true;`:                                "cache me@REALM kafka",
	} {
		c := load(t, module+options).Net.SASL.GSSAPI
		kind := map[int]string{sarama.KRB5_KEYTAB_AUTH: "keytab", sarama.KRB5_CCACHE_AUTH: "cache"}[c.AuthType]
		if got := fmt.Sprintf("%s %s@%s %s", kind, c.Username, c.Realm, c.ServiceName); got != want {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
	}
	for options, want := range map[string]string{
		`;`:                                    "useKeyTab=true",
		`useTicketCache=true principal="you";`: "run kinit you",
		`useTicketCache=true ticketCache="KEYRING:persistent:1";`:                    "KRB5CCNAME=FILE:",
		`useTicketCache=true ticketCache="` + write(t, "") + `";`:                    "empty or damaged",
		`useKeyTab=true principal=app keyTab="` + write(t, "\x05\x09-secret") + `";`: "not a keytab",
	} {
		refused(t, module+options, want)
	}
	librdkafka := saslSSL + "sasl.kerberos.principal=app\nsasl.kerberos.keytab=" + write(t, must(keys.Marshal()))
	if c := load(t, librdkafka).Net.SASL.GSSAPI; c.AuthType != sarama.KRB5_KEYTAB_AUTH || c.ServiceName != "kafka" {
		t.Errorf("%+v", c)
	}
	withTicket := func(end string) string {
		const me = "\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x05REALM\x00\x00\x00\x02me"
		cache := "\x05\x03" + me + me + me + strings.Repeat("\x00", 16) + end + strings.Repeat("\x00", 25)
		return module + `useTicketCache=true ticketCache="` + write(t, cache) + `";`
	}
	load(t, withTicket("\x7f\xff\xff\xff"))
	refused(t, withTicket("\x00\x00\x00\x3c"), "expired at 1970-01-01T00:01:00Z; run kinit")
}
