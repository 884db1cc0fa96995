package process

import (
	"crypto/x509"
	"testing"
	"time"
)

// The host's certificate must be self-signed and not a CA, so that plugins in
// all languages accept it.
func TestHostCertificateIsSelfSignedAndNoAuthority(t *testing.T) {
	now := time.Now()
	config, text, err := NewCertificate(now)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(config.Certificates[0].Certificate[0])
	if err != nil {
		t.Fatal(err)
	}

	if cert.IsCA {
		t.Error("IsCA = true, want false")
	}
	if cert.KeyUsage != x509.KeyUsageDigitalSignature {
		t.Errorf("KeyUsage = %b, want only %b, for signatures", cert.KeyUsage, x509.KeyUsageDigitalSignature)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(text)) {
		t.Fatalf("NewCertificate returned the text %q, want a PEM certificate", text)
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: usages, CurrentTime: now}); err != nil {
		t.Errorf("Verify with itself as the root = %v, want nil", err)
	}
}
