package clientprops_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const ssl = "security.protocol=SSL\n"

func TestStores(t *testing.T) {
	authority := kafkatest.NewAuthority(t)
	files := authority.Issue(t, "client", time.Time{})
	pair := must(tls.LoadX509KeyPair(files.Cert, files.Key))
	caPEM, certPEM := string(must(os.ReadFile(authority.File))), string(must(os.ReadFile(files.Cert)))
	block, _ := pem.Decode([]byte(caPEM))
	ca := must(x509.ParseCertificate(block.Bytes))
	keyPEM := string(pem.EncodeToMemory(&pem.Block{
		Type: "ENCRYPTED PRIVATE KEY", Bytes: must(pkcs8.MarshalPrivateKey(pair.PrivateKey, []byte("key-secret"), nil)),
	}))
	jks := func(withKey bool) string {
		store, data := keystore.New(), &bytes.Buffer{}
		store.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{
			Certificate: keystore.Certificate{Type: "X.509", Content: ca.Raw},
		})
		if withKey {
			store.SetPrivateKeyEntry("me", keystore.PrivateKeyEntry{
				PrivateKey:       must(x509.MarshalPKCS8PrivateKey(pair.PrivateKey)),
				CertificateChain: []keystore.Certificate{{Type: "X.509", Content: pair.Leaf.Raw}},
			}, []byte("key-secret"))
		}
		store.Store(data, []byte("store-secret"))
		return write(t, data.Bytes())
	}
	stores := func(trust, key string) string {
		return ssl + fmt.Sprintf("ssl.truststore.location=%s\nssl.keystore.location=%s\n", trust, key) +
			"ssl.keystore.password=store-secret\nssl.key.password=key-secret\n"
	}
	inline := strings.NewReplacer("\n", " \\\n  ").Replace
	p12 := stores(write(t, must(pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{ca}, "store-secret"))),
		write(t, must(pkcs12.LegacyDES.Encode(pair.PrivateKey, ca, []*x509.Certificate{pair.Leaf}, "store-secret"))))
	pemFiles := stores(write(t, caPEM), write(t, strings.ReplaceAll(caPEM+keyPEM+certPEM, "\n", "\r\n")))
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	for name, text := range map[string]string{
		"JKS, truststore without password": stores(jks(false), jks(true)),
		"JKS, with a newline after it":     stores(write(t, append(must(os.ReadFile(jks(false))), '\n')), jks(true)),
		"PKCS12":                           p12 + "ssl.truststore.password=store-secret",
		"PEM files":                        pemFiles,
		"inline PEM": ssl + "ssl.truststore.certificates=" + inline(caPEM) + "\nssl.keystore.certificate.chain=" +
			inline(certPEM+caPEM) + "\nssl.keystore.key=" + inline(string(must(os.ReadFile(files.Key)))),
	} {
		c := load(t, text).Net.TLS.Config
		chain := c.Certificates[0].Certificate
		if !c.RootCAs.Equal(roots) || len(chain) != 2 || !bytes.Equal(chain[0], pair.Leaf.Raw) {
			t.Errorf("%s: wrong roots, or a wrong chain of %d certificates", name, len(chain))
		}
	}
	tripleDES := stores(write(t, caPEM), "testdata/3des.pem")
	load(t, tripleDES)

	for text, want := range map[string]string{
		stores(jks(false), jks(true)) + "ssl.truststore.password=bad-secret": "wrong store password",
		stores(jks(false), jks(true)) + "ssl.key.password=bad-secret":        "check ssl.key.password",
		stores(jks(false), jks(false)):                                       "no private key",
		stores(write(t, "text"), jks(true)):                                  "not a PEM, PKCS12 or JKS store",
		stores(write(t, keyPEM), jks(true)):                                  "no certificate",
		stores("missing.jks", jks(true)):                                     "location: open missing.jks",
		p12:                                                                  "missing store password",
		pemFiles + "ssl.key.password=bad-secret":                             "check ssl.key.password",
		tripleDES + "ssl.key.password=bad-secret":                            "check ssl.key.password",
		pemFiles + "ssl.keystore.key=my-secret":                              "remove one",
		ssl + "ssl.truststore.password=store-secret":                         "location is missing",
	} {
		refused(t, text, want)
	}
}

// keytool wrote the store, with -J-Dkeystore.pkcs12.macAlgorithm=HmacPBESHA512.
func TestStoreWithSHA512MAC(t *testing.T) {
	const store = ssl + "ssl.truststore.location=testdata/sha512.p12\nssl.truststore.password="
	if load(t, store+"store-secret").Net.TLS.Config.RootCAs == nil {
		t.Error("no certificate is trusted")
	}
	refused(t, store+"bad-secret", "wrong or missing store password")
}

func TestDamagedJKSTakesLittleMemory(t *testing.T) {
	// The file has version 2 and one private key, with an alias and a time.
	const entry = "\xfe\xed\xfe\xed\x00\x00\x00\x02\x00\x00\x00\x01" + "\x00\x00\x00\x01\x00\x01a12345678"
	for name, rest := range map[string]string{
		"a key of 256 MiB":       "\x10\x00\x00\x00",
		"4 million certificates": "\x00\x00\x00\x00\x00\x40\x00\x00",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		refused(t, ssl+"ssl.truststore.location="+write(t, entry+rest), "damaged file")
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 16<<20 {
			t.Errorf("a file that claims %s took %d MiB", name, used>>20)
		}
	}
}

func TestHandshake(t *testing.T) {
	authority := kafkatest.NewAuthority(t)
	files := authority.Issue(t, "broker", time.Time{}, "kafka.example.com")
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(files.Cert, files.Key))}}
	server.StartTLS()
	defer server.Close()
	trust := ssl + "ssl.truststore.location=" + write(t, must(os.ReadFile(authority.File))) + "\n"
	const anyHost = "ssl.endpoint.identification.algorithm=\n"
	for text, want := range map[string]string{
		trust:           "cannot validate certificate for 127.0.0.1",
		trust + anyHost: "TLS 1.3",
		trust + anyHost + "ssl.truststore.location=testdata/3des.pem":                 "unknown authority",
		trust + anyHost + "ssl.enabled.protocols=TLSv1.2,TLSv1.1":                     "TLS 1.2",
		trust + anyHost + "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "ECDSA_WITH_AES_256",
	} {
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), load(t, text).Net.TLS.Config)
		got := fmt.Sprint(err)
		if err == nil {
			state := conn.ConnectionState()
			got = tls.VersionName(state.Version) + " " + tls.CipherSuiteName(state.CipherSuite)
			conn.Close()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
