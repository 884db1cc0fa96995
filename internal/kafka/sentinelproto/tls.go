package sentinelproto

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// TLS is the part of a [tls.Config] that can be sent to another process.
type TLS struct {
	ServerName         string
	InsecureSkipVerify bool
	MinVersion         uint16
	MaxVersion         uint16
	CipherSuites       []uint16
	Curves             []tls.CurveID
	NextProtos         []string
	Roots              []byte // root certificates in PEM; nil selects the system roots
	Certificates       []Certificate
}

// Certificate is a client certificate with its private key.
type Certificate struct {
	Chain [][]byte // the certificate chain, DER-encoded
	Key   []byte   // the private key in PKCS 8 format
}

// tlsOf extracts the TLS settings from c, which may be nil.
func tlsOf(c *tls.Config, roots []byte, problems *Problems) *TLS {
	t := &TLS{}
	if c == nil {
		return t
	}
	t.ServerName = c.ServerName
	t.InsecureSkipVerify = c.InsecureSkipVerify
	t.MinVersion = c.MinVersion
	t.MaxVersion = c.MaxVersion
	t.CipherSuites = c.CipherSuites
	t.Curves = c.CurvePreferences
	t.NextProtos = c.NextProtos
	if c.RootCAs != nil {
		own, err := pool(roots)
		problems.add(err != nil || !own.Equal(c.RootCAs), "Net.TLS.Config.RootCAs",
			"a certificate pool cannot be read; set Roots to the same certificates, in PEM")
		t.Roots = roots
	}
	for _, f := range []struct {
		is   bool
		name string
	}{
		{c.GetClientCertificate != nil, "GetClientCertificate"}, {c.VerifyPeerCertificate != nil, "VerifyPeerCertificate"},
		{c.VerifyConnection != nil, "VerifyConnection"}, {c.EncryptedClientHelloConfigList != nil, "EncryptedClientHelloConfigList"},
	} {
		problems.add(f.is, "Net.TLS.Config."+f.name, "not supported; use Certificates and RootCAs")
	}
	for i := range c.Certificates {
		key, err := x509.MarshalPKCS8PrivateKey(c.Certificates[i].PrivateKey)
		problems.add(err != nil, fmt.Sprintf("Net.TLS.Config.Certificates[%d]", i),
			"the private key cannot be exported; use an in-memory key")
		t.Certificates = append(t.Certificates, Certificate{c.Certificates[i].Certificate, key})
	}
	return t
}

func (t *TLS) config() (*tls.Config, error) {
	c := &tls.Config{
		ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, //nolint:gosec // it is as the member's own is
		MinVersion: t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites, CurvePreferences: t.Curves, NextProtos: t.NextProtos,
	}
	if t.Roots != nil {
		var err error
		c.RootCAs, err = pool(t.Roots)
		if err != nil {
			return nil, err
		}
	}
	for _, own := range t.Certificates {
		key, err := x509.ParsePKCS8PrivateKey(own.Key)
		if err != nil {
			return nil, err
		}
		c.Certificates = append(c.Certificates, tls.Certificate{Certificate: own.Chain, PrivateKey: key})
	}
	return c, nil
}

func pool(roots []byte) (*x509.CertPool, error) {
	p := x509.NewCertPool()
	if !p.AppendCertsFromPEM(roots) {
		return nil, errors.New("no certificate in PEM")
	}
	return p, nil
}
