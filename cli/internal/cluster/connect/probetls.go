package connect

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
)

// The TLS alerts that can indicate a certificate problem.
const (
	alertHandshakeFailure    = 40
	alertBadCertificate      = 42
	alertCertificateExpired  = 45
	alertCertificateUnknown  = 46
	alertUnknownCA           = 48
	alertCertificateRequired = 116

	otherAlert = 255
)

// alertOf returns the TLS alert that the peer sent, or 0. It matches the
// message, because crypto/tls does not export the type of received alerts.
func alertOf(err error) tls.AlertError {
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "remote error" {
		return 0
	}
	for _, a := range []tls.AlertError{
		alertHandshakeFailure, alertBadCertificate, alertCertificateExpired, alertCertificateUnknown,
		alertUnknownCA, alertCertificateRequired,
	} {
		if op.Err.Error() == a.Error() {
			return a
		}
	}
	return otherAlert
}

// explainTLS explains a failed handshake.
func (p *prober) explainTLS(err error) error {
	var record tls.RecordHeaderError
	var verification *tls.CertificateVerificationError
	switch {
	case errors.As(err, &verification):
		return p.explainCertificate(verification)
	case alertOf(err) != 0:
		return p.explainAlert(err)
	case errors.As(err, &record) && strings.HasPrefix(string(record.RecordHeader[:]), "HTTP"):
		return p.notKafka([]byte("HTTP/"))
	case errors.As(err, &record), errors.Is(err, errPlain):
		return broker(p.addr, ErrNoTLS, err, "does not use TLS: %s", p.target.withoutTLS())
	case p.late(err):
		return p.silent(err, "accepted the connection but did not complete the TLS handshake within %s (--timeout); "+
			"check that the port uses TLS")
	case closed(err) && p.speaksPlain():
		return broker(p.addr, ErrNoTLS, err, "does not use TLS: %s", p.target.withoutTLS())
	case closed(err) && p.explainExpiry(err) != nil:
		return p.explainExpiry(err)
	case closed(err):
		return broker(p.addr, ErrNoTLS, err,
			"closed the connection during the TLS handshake; check that the port is right and uses TLS")
	}
	return broker(p.addr, ErrCertificate, err, "failed the TLS handshake: %s", bare(err))
}

// explainCertificate explains why the broker's certificate was rejected.
func (p *prober) explainCertificate(err *tls.CertificateVerificationError) error {
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &authority):
		by := ""
		if len(err.UnverifiedCertificates) > 0 {
			by = fmt.Sprintf(" by %q", err.UnverifiedCertificates[len(err.UnverifiedCertificates)-1].Issuer)
		}
		return broker(p.addr, ErrCertificate, err, "has a certificate signed%s, which is not a trusted CA: %s",
			by, advice(p.target.tlsFile, "give the CA certificate with --tls-ca",
				"ssl.truststore.location (librdkafka: ssl.ca.location)"))
	case errors.As(err, &host):
		return broker(p.addr, ErrCertificate, err,
			"has a certificate for %s, not for %s; if it is the right cluster, set that name with --tls-server-name",
			subjects(host.Certificate), host.Host)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return broker(p.addr, ErrCertificate, err,
			"has an invalid certificate: %s, or check this machine's clock", validity(invalid.Cert))
	}
	return broker(p.addr, ErrCertificate, err, "has an invalid certificate: %v", err.Err)
}

// subjects lists the names for which a certificate is valid.
func subjects(c *x509.Certificate) string {
	all := c.DNSNames
	for _, ip := range c.IPAddresses {
		all = append(all, ip.String())
	}
	if len(all) == 0 {
		return "no host"
	}
	return strings.Join(all, ", ")
}

// explainAlert explains the broker's alert, usually about the client
// certificate.
func (p *prober) explainAlert(err error) error {
	alert, ours := alertOf(err), len(p.secured.Certificates) > 0
	switch alert {
	case alertUnknownCA, alertCertificateUnknown, alertCertificateExpired, alertCertificateRequired,
		alertBadCertificate, alertHandshakeFailure:
		if expired := p.explainExpiry(err); expired != nil {
			return expired
		} else if ours {
			return broker(p.addr, ErrCertificate, err,
				"rejected the client certificate in %s (%s); check that it is the right one and that the broker "+
					"trusts its CA",
				cmp.Or(p.target.tlsCert, "the key store"), bare(err))
		}
	}
	switch alert {
	case alertCertificateRequired, alertBadCertificate, alertHandshakeFailure:
		return broker(p.addr, ErrCertificate, err,
			"requires a client certificate, or rejected the TLS settings (%s): %s",
			bare(err), advice(p.target.tlsFile, "give --tls-cert and --tls-key", "ssl.keystore.location"))
	}
	return broker(p.addr, ErrCertificate, err, "failed the TLS handshake: %s", bare(err))
}
