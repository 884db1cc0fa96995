package connect

import (
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
)

// Embedded is the --brokers value that starts an in-process sample cluster.
const Embedded = "embedded"

// defaultTimeout bounds the dial and each request.
const defaultTimeout = 10 * time.Second

// Kafka's SASL mechanisms, and the value that disables a profile's mechanism.
const (
	plain       = "PLAIN"
	scramSHA256 = "SCRAM-SHA-256"
	scramSHA512 = "SCRAM-SHA-512"
	oauthBearer = "OAUTHBEARER"
	noSASL      = "none"
)

// mechanisms lists the valid values of --sasl.
var mechanisms = []string{plain, scramSHA256, scramSHA512, oauthBearer, noSASL}

// settings holds the values of flags or a profile. Zero values are unset.
type settings struct {
	brokers []string

	tls           *bool
	tlsCA         string
	tlsCert       string
	tlsKey        string
	tlsServerName string
	tlsInsecure   *bool

	mechanism    string
	user         string
	passwordFile string
	tokenFile    string

	timeout time.Duration
	version string

	properties *sarama.Config // from --command-config, or nil
}

// or returns s with its unset fields taken from base.
func (s settings) or(base settings) settings {
	if len(s.brokers) == 0 {
		s.brokers = base.brokers
	}
	for _, b := range []struct{ s, base **bool }{{&s.tls, &base.tls}, {&s.tlsInsecure, &base.tlsInsecure}} {
		if *b.s == nil {
			*b.s = *b.base
		}
	}
	for _, t := range []struct{ s, base *string }{
		{&s.tlsCA, &base.tlsCA}, {&s.tlsCert, &base.tlsCert}, {&s.tlsKey, &base.tlsKey}, {&s.tlsServerName, &base.tlsServerName},
		{&s.mechanism, &base.mechanism}, {&s.user, &base.user}, {&s.passwordFile, &base.passwordFile}, {&s.tokenFile, &base.tokenFile},
		{&s.version, &base.version},
	} {
		if *t.s == "" {
			*t.s = *t.base
		}
	}
	if s.timeout == 0 {
		s.timeout = base.timeout
	}
	s.properties = base.properties
	return s
}

// secures reports whether any TLS-specific setting is present.
func (s settings) secures() bool {
	return s.tlsCA != "" || s.tlsCert != "" || s.tlsKey != "" || s.tlsServerName != "" || s.tlsInsecure != nil && *s.tlsInsecure
}

// addFlags adds the flags for the settings that a profile can also contain.
func (s *settings) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&value{kind: "list", set: func(text string) (err error) { s.brokers, err = addresses(text); return err }},
		"brokers", "bootstrap brokers, `HOST:PORT`,...; \"embedded\" starts an in-process cluster with sample data "+
			"(default $ASSIGNKIT_BROKERS)")
	addBool(flags, &s.tls, "tls",
		"connect with TLS; implied by any --tls-* flag; PLAIN and OAUTHBEARER need --tls or --tls=false")
	flags.StringVar(&s.tlsCA, "tls-ca", "", "trust the CA certificates in `FILE` (PEM) instead of the system's")
	flags.StringVar(&s.tlsCert, "tls-cert", "", "client certificate `FILE` (PEM), for mutual TLS")
	flags.StringVar(&s.tlsKey, "tls-key", "", "private key `FILE` (PEM) for --tls-cert")
	flags.StringVar(&s.tlsServerName, "tls-server-name", "",
		"verify broker certificates against `NAME` instead of the host name")
	addBool(flags, &s.tlsInsecure, "tls-insecure",
		"skip certificate verification; this allows man-in-the-middle attacks")
	flags.Var(&value{kind: "mechanism", set: s.setMechanism}, "sasl",
		"SASL `MECHANISM`: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER")
	flags.StringVar(&s.user, "sasl-user", "", "SASL user `NAME`")
	flags.StringVar(&s.passwordFile, "sasl-password-file", "",
		"read the SASL password from `FILE` (default: use $ASSIGNKIT_SASL_PASSWORD)")
	flags.StringVar(&s.tokenFile, "sasl-token-file", "",
		"read the OAUTHBEARER token from `FILE` at each authentication")
	flags.Var(&value{kind: "duration", set: s.setTimeout}, "timeout",
		"wait at most `DURATION` for a connection or a response (default 10s)")
	flags.Var(&value{kind: "version", set: s.setVersion}, "kafka-version",
		"use only requests that Kafka `VERSION` supports (default: the brokers' version)")

	_ = cmd.RegisterFlagCompletionFunc("sasl", cobra.FixedCompletions(mechanisms, cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("brokers", cobra.FixedCompletions([]string{Embedded}, cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"sasl-user", "tls-server-name", "timeout", "kafka-version"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
}

// value is a flag that a function parses.
type value struct {
	kind string
	set  func(string) error
}

func (v *value) String() string         { return "" }
func (v *value) Type() string           { return v.kind }
func (v *value) Set(value string) error { return v.set(value) }

// optional is a flag that is true, false or not given.
type optional struct{ at **bool }

func (o *optional) String() string   { return "" }
func (o *optional) Type() string     { return "bool" }
func (o *optional) IsBoolFlag() bool { return true }
func (o *optional) Set(text string) error {
	switch text {
	case "true", "false":
		b := text == "true"
		*o.at = &b
		return nil
	}
	return cmdutil.Usage("must be true or false")
}

func addBool(flags *pflag.FlagSet, at **bool, name, usage string) {
	flags.Var(&optional{at}, name, usage)
	flags.Lookup(name).NoOptDefVal = "true"
}
