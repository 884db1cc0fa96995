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

// tlsOf extracts the TLS settings from config, which may be nil.
func tlsOf(config *tls.Config, roots []byte, problems *Problems) *TLS {
	settings := &TLS{}
	if config == nil {
		return settings
	}

	settings.ServerName = config.ServerName
	settings.InsecureSkipVerify = config.InsecureSkipVerify
	settings.MinVersion = config.MinVersion
	settings.MaxVersion = config.MaxVersion
	settings.CipherSuites = config.CipherSuites
	settings.Curves = config.CurvePreferences
	settings.NextProtos = config.NextProtos

	// A pool cannot export its certificates, so the caller supplies them. They
	// must match, or the other process would trust different brokers.
	if config.RootCAs != nil {
		own, err := pool(roots)
		problems.add(err != nil || !own.Equal(config.RootCAs), "Net.TLS.Config.RootCAs",
			"a certificate pool cannot be read; set Roots to the same certificates, in PEM")
		settings.Roots = roots
	}

	// These fields are not sent. Dropping one silently could weaken or break
	// the handshake.
	for _, field := range []struct {
		is   bool
		name string
	}{
		{config.GetClientCertificate != nil, "GetClientCertificate"},
		{config.VerifyPeerCertificate != nil, "VerifyPeerCertificate"},
		{config.VerifyConnection != nil, "VerifyConnection"},
		{config.EncryptedClientHelloConfigList != nil, "EncryptedClientHelloConfigList"},
	} {
		problems.add(field.is, "Net.TLS.Config."+field.name, "not supported; use Certificates and RootCAs")
	}

	for i := range config.Certificates {
		key, err := x509.MarshalPKCS8PrivateKey(config.Certificates[i].PrivateKey)
		problems.add(err != nil, fmt.Sprintf("Net.TLS.Config.Certificates[%d]", i),
			"the private key cannot be exported; use an in-memory key")
		settings.Certificates = append(settings.Certificates, Certificate{config.Certificates[i].Certificate, key})
	}
	return settings
}

func (t *TLS) config() (*tls.Config, error) {
	c := &tls.Config{
		ServerName:         t.ServerName,
		InsecureSkipVerify: t.InsecureSkipVerify, //nolint:gosec // it is as the member's own is
		MinVersion:         t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites,
		CurvePreferences: t.Curves, NextProtos: t.NextProtos,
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
