package sentinelproto

import (
	"fmt"
	"net"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/scram"
)

// Settings are the connection settings of a [sarama.Config] that can be sent to
// another process. They contain secrets.
type Settings struct {
	Version           string
	ClientID          string
	Dial, Read, Write time.Duration
	KeepAlive         time.Duration
	LocalAddr         string `json:",omitempty"` // the local TCP address
	TLS               *TLS   `json:",omitempty"`
	SASL              *SASL  `json:",omitempty"`
}

// SASL holds the authentication settings.
type SASL struct {
	Mechanism    sarama.SASLMechanism
	Version      int16
	Handshake    bool
	AuthIdentity string
	User         string
	Password     string
	ScramAuthzID string
}

// String hides the settings, which contain secrets.
func (s Settings) String() string { return "settings" }

// GoString hides the settings from %#v.
func (s Settings) GoString() string { return s.String() }

// Problems lists the configuration fields that cannot be sent to another
// process, each with a remedy.
type Problems []string

func (p *Problems) add(is bool, field, instead string) {
	if is {
		*p = append(*p, fmt.Sprintf("%s (%s)", field, instead))
	}
}

// SettingsOf extracts the settings from conf, and lists the required settings
// that cannot be sent. Pass the certificates of RootCAs as PEM in roots,
// because an x509.CertPool cannot export them.
func SettingsOf(conf *sarama.Config, roots []byte) (Settings, Problems) {
	var problems Problems
	s := Settings{
		Version: conf.Version.String(), ClientID: conf.ClientID, KeepAlive: conf.Net.KeepAlive,
		Dial: conf.Net.DialTimeout, Read: conf.Net.ReadTimeout, Write: conf.Net.WriteTimeout,
	}

	problems.add(conf.Net.Proxy.Enable, "Net.Proxy", "a dialer cannot be passed to another process; connect without it")
	if a := conf.Net.LocalAddr; a != nil {
		_, tcp := a.(*net.TCPAddr)
		problems.add(!tcp, "Net.LocalAddr", "only a *net.TCPAddr is supported")
		s.LocalAddr = a.String()
	}

	if conf.Net.TLS.Enable {
		s.TLS = tlsOf(conf.Net.TLS.Config, roots, &problems)
	}
	if login := &conf.Net.SASL; login.Enable {
		s.SASL = &SASL{
			Mechanism: login.Mechanism, Version: login.Version, Handshake: login.Handshake,
			AuthIdentity: login.AuthIdentity,
			User:         login.User, Password: login.Password, ScramAuthzID: login.SCRAMAuthzID,
		}
		problems.add(!tellable(login.Mechanism), "Net.SASL.Mechanism",
			fmt.Sprintf("%s is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", login.Mechanism))
	}
	return s, problems
}

func tellable(m sarama.SASLMechanism) bool {
	return m == "" || m == sarama.SASLTypePlaintext || m == sarama.SASLTypeOAuth || scram.For(m) != nil
}

// Config converts the settings to a Sarama configuration. The token provider is
// used for OAUTHBEARER.
func (s *Settings) Config(tokens sarama.AccessTokenProvider) (*sarama.Config, error) {
	conf := sarama.NewConfig()
	var err error
	conf.Version, err = sarama.ParseKafkaVersion(s.Version)
	if err != nil {
		return nil, err
	}
	conf.ClientID = s.ClientID

	conf.Net.DialTimeout = s.Dial
	conf.Net.ReadTimeout = s.Read
	conf.Net.WriteTimeout = s.Write
	conf.Net.KeepAlive = s.KeepAlive
	conf.Net.MaxOpenRequests = 1
	if s.LocalAddr != "" {
		conf.Net.LocalAddr, err = net.ResolveTCPAddr("tcp", s.LocalAddr)
		if err != nil {
			return nil, err
		}
	}

	if s.TLS != nil {
		conf.Net.TLS.Enable = true
		conf.Net.TLS.Config, err = s.TLS.config()
		if err != nil {
			return nil, err
		}
	}

	if from := s.SASL; from != nil {
		to := &conf.Net.SASL
		to.Enable = true
		to.Mechanism = from.Mechanism
		to.Version = from.Version
		to.Handshake = from.Handshake
		to.AuthIdentity = from.AuthIdentity
		to.User = from.User
		to.Password = from.Password
		to.SCRAMAuthzID = from.ScramAuthzID

		// Code cannot be sent between processes, so this process supplies its
		// own.
		to.SCRAMClientGeneratorFunc = scram.For(from.Mechanism)
		to.TokenProvider = tokens
	}
	return conf, conf.Validate()
}
