package connect

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/assignkit/assignkit/internal/format/plaintext"
)

// maxPEM limits the size of a certificate or key file.
const maxPEM = 16 << 20

// tlsConfig loads the certificate and key files. It returns nil without TLS.
func (t *target) tlsConfig() (*tls.Config, error) {
	if t.tls == nil || !*t.tls {
		return nil, nil
	}

	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.properties != nil && t.properties.Net.TLS.Enable {
		// Do not copy this configuration: its VerifyConnection function must
		// see the RootCAs that --tls-ca sets.
		conf = t.properties.Net.TLS.Config
	}
	conf.ServerName = t.tlsServerName
	if t.tlsInsecure != nil {
		conf.InsecureSkipVerify = *t.tlsInsecure
	}

	// The file replaces the system's certificate authorities; it does not add
	// to them.
	if t.tlsCA != "" {
		text, err := plaintext.ReadFile(t.tlsCA, maxPEM)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--tls-ca: no certificate found in %s; expected PEM, with a line -----BEGIN "+
				"CERTIFICATE-----", t.tlsCA)
		}
	}

	if t.tlsCert != "" {
		cert, err := keyPair(t.tlsCert, t.tlsKey)
		if err != nil { // if certificate and key do not match, err names neither file
			return nil, fmt.Errorf("--tls-cert %s and --tls-key %s: %w", t.tlsCert, t.tlsKey, err)
		}
		conf.Certificates = []tls.Certificate{cert}
	}
	return conf, nil
}

func keyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := plaintext.ReadFile(certFile, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := plaintext.ReadFile(keyFile, maxPEM)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
