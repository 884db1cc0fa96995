package sentinelproto_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// certificate returns a self-signed certificate.
func certificate(t *testing.T) (own tls.Certificate, text []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// Settings survive encoding and decoding.
func TestSettings(t *testing.T) {
	own, roots := certificate(t)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(roots)
	conf := sarama.NewConfig()
	conf.Version = sarama.V3_6_0_0
	conf.ClientID = "billing"
	conf.Net.DialTimeout = 1 * time.Second
	conf.Net.ReadTimeout = 2 * time.Second
	conf.Net.WriteTimeout = 3 * time.Second
	conf.Net.KeepAlive = 4 * time.Second
	conf.Net.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1).To4(), Port: 7}
	conf.Net.TLS.Enable = true
	conf.Net.TLS.Config = &tls.Config{ServerName: "kafka", MinVersion: tls.VersionTLS13, RootCAs: pool, Certificates: []tls.Certificate{own}, NextProtos: []string{"k"}}
	login := &conf.Net.SASL
	login.Enable = true
	login.Mechanism = sarama.SASLTypeSCRAMSHA512
	login.User = "me"
	login.Password = "swordfish"
	login.SCRAMAuthzID = "you"
	s, problems := sentinelproto.SettingsOf(conf, roots)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	line, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	var told sentinelproto.Settings
	if err := json.Unmarshal(line, &told); err != nil {
		t.Fatal(err)
	}
	got, err := told.Config(nil)
	if err != nil {
		t.Fatal(err)
	}
	if got.Version != conf.Version || got.ClientID != conf.ClientID || got.Net.KeepAlive != conf.Net.KeepAlive || got.Net.DialTimeout != conf.Net.DialTimeout ||
		got.Net.ReadTimeout != conf.Net.ReadTimeout || got.Net.WriteTimeout != conf.Net.WriteTimeout || got.Net.LocalAddr.String() != conf.Net.LocalAddr.String() {
		t.Errorf("connections: %+v", got.Net)
	}
	if to := &got.Net.SASL; to.SCRAMClientGeneratorFunc == nil || to.User != "me" || to.Password != "swordfish" || to.SCRAMAuthzID != "you" || to.Mechanism != login.Mechanism {
		t.Errorf("login: %+v", to)
	}
	c := got.Net.TLS.Config
	if !c.RootCAs.Equal(pool) || c.ServerName != "kafka" || c.MinVersion != tls.VersionTLS13 || !reflect.DeepEqual(c.NextProtos, []string{"k"}) ||
		!bytes.Equal(c.Certificates[0].Certificate[0], own.Certificate[0]) || !c.Certificates[0].PrivateKey.(*ecdsa.PrivateKey).Equal(own.PrivateKey) {
		t.Errorf("TLS: %+v", c)
	}
}

// Every setting that cannot be sent is reported by name.
func TestProblems(t *testing.T) {
	own, roots := certificate(t)
	_, others := certificate(t)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(roots)
	for _, test := range []struct {
		name   string
		change func(*sarama.Config)
		roots  []byte
		want   string // "" for no problem
	}{
		{"nothing", func(*sarama.Config) {}, nil, ""},
		{"TLS", func(c *sarama.Config) { c.Net.TLS.Enable = true }, nil, ""},
		{"a dialer", func(c *sarama.Config) { c.Net.Proxy.Enable = true }, nil, "Net.Proxy ("},
		{"a local socket", func(c *sarama.Config) { c.Net.LocalAddr = &net.UnixAddr{Name: "x", Net: "unix"} }, nil, "Net.LocalAddr ("},
		{"Kerberos", func(c *sarama.Config) { c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLTypeGSSAPI }, nil, "Net.SASL.Mechanism (GSSAPI"},
		{"tokens", func(c *sarama.Config) { c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLTypeOAuth }, nil, ""},
		{"a pool", func(c *sarama.Config) { c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{RootCAs: pool} },
			nil, "RootCAs (a certificate pool cannot be read"},
		{"another pool", func(c *sarama.Config) {
			c.Net.TLS.Enable, c.Net.TLS.Config = true,
				&tls.Config{RootCAs: pool}
		}, others, "RootCAs (a certificate pool cannot be read"},
		{"a pool that is told", func(c *sarama.Config) { c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{RootCAs: pool} }, roots, ""},
		{"callbacks", func(c *sarama.Config) {
			c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{
				VerifyConnection:     func(tls.ConnectionState) error { return nil },
				GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return nil, nil },
			}
		}, nil, "GetClientCertificate (not supported; use Certificates and RootCAs); " +
			"Net.TLS.Config.VerifyConnection ("},
		{"a key elsewhere", func(c *sarama.Config) {
			elsewhere := own
			elsewhere.PrivateKey = struct{}{}
			c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{Certificates: []tls.Certificate{own, elsewhere}}
		}, nil, "Net.TLS.Config.Certificates[1] ("},
	} {
		conf := sarama.NewConfig()
		test.change(conf)
		_, problems := sentinelproto.SettingsOf(conf, test.roots)
		if text := strings.Join(problems, "; "); !strings.Contains(text, test.want) || test.want == "" && text != "" {
			t.Errorf("%s: %s", test.name, text)
		}
	}
}
