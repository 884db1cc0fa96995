package conn

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/IBM/sarama"
)

// Explain adds the likely cause to a connection error that does not name it.
func Explain(err error) error {
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case plain:
		return fmt.Errorf("%w (that port does not use TLS: turn Net.TLS off, or use the TLS port)", err)
	case untrusted:
		return fmt.Errorf("%w (Net.TLS.Config lacks the authority or the name of the broker's certificate)", err)
	case errors.Is(err, sarama.ErrSASLAuthenticationFailed):
		return fmt.Errorf("%w (the broker rejected the credentials: check Net.SASL)", err)
	}
	return err
}

// openedError is the failure of a request on a connection that was opened.
type openedError struct{ error }

func (e openedError) Unwrap() error { return e.error }

// AfterOpen marks the error of a request on an open connection, for
// [ExplainOpen]. An open connection has completed ApiVersions, which rules out
// wrong TLS settings.
func AfterOpen(err error) error { return openedError{err} }

// ExplainOpen is like [Explain], but for a first connection. A broker closes a
// connection that uses the wrong security protocol: at once if the TLS setting
// is wrong, and after ApiVersions if SASL is missing.
func ExplainOpen(err error, conf *sarama.Config) error {
	_, opened := errors.AsType[openedError](err)
	switch {
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, syscall.ECONNRESET):
		return Explain(err)
	case opened && !conf.Net.SASL.Enable:
		return fmt.Errorf("%w (the broker closed the connection: the port may require SASL; see Net.SASL)", err)
	case opened:
		return err
	case conf.Net.TLS.Enable:
		return fmt.Errorf("%w (the broker closed the connection at once: "+
			"the port may not use TLS, or may require a client certificate)", err)
	}
	return fmt.Errorf("%w (the broker closed the connection at once: the port may require TLS; see Net.TLS)", err)
}
