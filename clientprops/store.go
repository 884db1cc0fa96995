package clientprops

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/limited"
)

// A store is the content of a keystore or a truststore.
type store struct {
	certs []*x509.Certificate
	keys  []any
}

// secretSetting matches the start of a line whose value is secret.
var secretSetting = lazy.Regexp(`(?i)(password|secret|jaas\.config|keystore\.key|user\.info)[=:\s]`)

// openStore reads a keystore or truststore, from inline PEM text or from the
// file in PREFIX.location. It returns nil if neither is set. It detects the
// format from the content, because Java also opens JKS and PKCS12 files
// regardless of the configured type.
func (p Properties) openStore(prefix, inline string, withKeys bool) (*store, error) {
	path := p[prefix+".location"]
	password := p[prefix+".password"]
	keyPassword := p["ssl.key.password"]

	data := []byte(inline)
	name := prefix // for errors
	switch kind := strings.ToUpper(p[prefix+".type"]); {
	case !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, kind):
		return nil, unsupported(prefix+".type "+word(kind), "export the store as PKCS12, JKS or PEM")
	case path != "" && inline != "":
		return nil, fmt.Errorf("%s has both a location and inline PEM text; remove one", prefix)
	case path == "" && inline == "" && password != "":
		return nil, fmt.Errorf("%s.password is set, but %[1]s.location is missing", prefix)
	case path == "" && inline == "":
		return nil, nil
	case path != "":
		// A stray backslash appends the next line to the path. Keep that line
		// out of errors if it holds a secret.
		if secretSetting().MatchString(path) {
			return nil, fmt.Errorf("%s.location runs into the next setting; put each on its own line", prefix)
		}
		var err error
		data, err = limited.ReadFile(path, maxFile)
		if err != nil {
			return nil, fmt.Errorf("%s.location: %w", prefix, err)
		}
		name += " " + path
	}

	opened := &store{}
	var err error
	text, textErr := plaintext.Decode(data) // matters only if the store is not binary
	switch {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")): // the magic number of JKS
		err = opened.addJKS(data, password, cmp.Or(keyPassword, password), withKeys)
	case bytes.Contains(text, []byte("-----BEGIN")):
		err = opened.addPEM(bytes.TrimSpace(text), keyPassword, withKeys)
	case bytes.HasPrefix(data, []byte{0x30}): // a PKCS12 file begins with an ASN.1 sequence tag
		err = opened.addPKCS12(data, password)
	case textErr != nil:
		err = fmt.Errorf("not a PEM, PKCS12 or JKS store: it %w", textErr)
	default:
		err = errors.New("not a PEM, PKCS12 or JKS store")
	}

	if err == nil && len(opened.certs) == 0 {
		err = errors.New("no certificate found")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return opened, nil
}

func (s *store) addCert(der []byte) error {
	cert, err := x509.ParseCertificate(der)
	s.certs = append(s.certs, cert)
	return err
}

func (s *store) addJKS(data []byte, password, keyPassword string, withKeys bool) error {
	jks := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	rest := bytes.NewReader(data)
	err := jks.Load(rest, []byte(password))
	if err != nil && password == "" {
		// The digest ends where Load stopped. Java ignores what follows it, such
		// as a newline from a template.
		err = jks.Load(bytes.NewReader(withEmptyPassword(data[:len(data)-rest.Len()])), nil)
	}
	if err != nil {
		return errors.New("wrong store password, or a damaged file")
	}

	var errs []error
	for _, alias := range jks.Aliases() {
		if entry, err := jks.GetTrustedCertificateEntry(alias); err == nil {
			errs = append(errs, s.addCert(entry.Certificate.Content))
			continue
		}
		chain, _ := jks.GetPrivateKeyEntryCertificateChain(alias) // any other JKS entry is a private key
		for i, cert := range chain {
			if withKeys || i == 0 { // in a truststore, Java trusts only the first certificate of a key's chain
				errs = append(errs, s.addCert(cert.Content))
			}
		}
		if withKeys {
			entry, err := jks.GetPrivateKeyEntry(alias, []byte(keyPassword))
			if err != nil {
				return fmt.Errorf("cannot decrypt key %q; check ssl.key.password", alias)
			}
			errs = append(errs, s.addKey(entry.PrivateKey))
		}
	}
	return errors.Join(errs...)
}

// withEmptyPassword returns a JKS file with the digest that an empty password
// gives. The store's password protects only that digest. Without a password,
// Java skips the check, but the library cannot.
func withEmptyPassword(jks []byte) []byte {
	const salt = "Mighty Aphrodite" // fixed by the format

	body := jks[:max(0, len(jks)-sha1.Size)]
	digest := sha1.Sum(slices.Concat([]byte(salt), body))
	return slices.Concat(body, digest[:])
}

func (s *store) addPKCS12(data []byte, password string) (err error) {
	s.certs, err = pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return nil
	}
	key, first, rest, keyErr := pkcs12.DecodeChain(data, password)
	if errors.Is(keyErr, pkcs12.ErrIncorrectPassword) {
		return errors.New("wrong or missing store password")
	} else if keyErr != nil {
		return fmt.Errorf("cannot be read as trusted certificates (%w) or as one key (%w); export it as PEM",
			err, keyErr)
	}
	s.keys, s.certs = []any{key}, append([]*x509.Certificate{first}, rest...)
	return nil
}

// keyPairs finds the certificate chain of each key. It does not rely on the
// order in the store, because keystores often hold unrelated CA certificates
// too.
func (s *store) keyPairs() ([]tls.Certificate, error) {
	var pairs []tls.Certificate
	for _, key := range s.keys {
		signer, ok := key.(crypto.Signer)
		rest := slices.Clone(s.certs)
		i := slices.IndexFunc(rest, func(c *x509.Certificate) bool {
			public, known := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
			return ok && known && public.Equal(signer.Public())
		})
		pair := tls.Certificate{PrivateKey: key}
		for i >= 0 {
			cert := rest[i]
			pair.Certificate, rest = append(pair.Certificate, cert.Raw), slices.DeleteFunc(rest, cert.Equal)
			i = slices.IndexFunc(rest, func(c *x509.Certificate) bool {
				return bytes.Equal(c.RawSubject, cert.RawIssuer)
			})
		}
		if pair.Certificate != nil {
			pairs = append(pairs, pair)
		}
	}
	if pairs == nil {
		return nil, errors.New("ssl.keystore (or ssl.key) has no private key with a matching certificate; " +
			"remove the setting if the brokers do not ask for a client certificate")
	}
	return pairs, nil
}
