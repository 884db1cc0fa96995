package cluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"
)

// These files are in the cluster's directory.
const (
	certificateFile = "tls.crt"
	keyFile         = "tls.key"
	tokensFile      = "tokens.csv"
	kubeconfigFile  = "kubeconfig"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: bench
contexts: [{name: bench, context: {cluster: bench, user: bench}}]
clusters: [{name: bench, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: bench, user: {token: %q}}]
`

// createCredentials writes a certificate for the servers and a token for their
// clients, and sets up the HTTP client.
func (c *Cluster) createCredentials() error {
	certificate, key, err := newCertificate()
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	c.client = &http.Client{Transport: transport}
	c.token = rand.Text()
	return errors.Join(
		c.writeFile(certificateFile, string(certificate)),
		c.writeFile(keyFile, string(key)),
		c.writeFile(tokensFile, c.token+",bench,bench,system:masters\n"),
		c.writeFile(kubeconfigFile, fmt.Sprintf(kubeconfig, c.apiServer, certificateFile, c.token)),
	)
}

func (c *Cluster) writeFile(name, text string) error {
	return os.WriteFile(c.path(name), []byte(text), 0o600)
}

// newCertificate returns a self-signed certificate and its key, in PEM format.
func newCertificate() (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "bench"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(48 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{adapterService + ".default.svc"},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalECPrivateKey(private)
	if err != nil {
		return nil, nil, err
	}
	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	key = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key})
	return certificate, key, nil
}
