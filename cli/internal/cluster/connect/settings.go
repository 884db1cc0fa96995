package connect

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/suggest"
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
	s.tls = cmp.Or(s.tls, base.tls)
	s.tlsCA = cmp.Or(s.tlsCA, base.tlsCA)
	s.tlsCert = cmp.Or(s.tlsCert, base.tlsCert)
	s.tlsKey = cmp.Or(s.tlsKey, base.tlsKey)
	s.tlsServerName = cmp.Or(s.tlsServerName, base.tlsServerName)
	s.tlsInsecure = cmp.Or(s.tlsInsecure, base.tlsInsecure)
	s.mechanism = cmp.Or(s.mechanism, base.mechanism)
	s.user = cmp.Or(s.user, base.user)
	s.passwordFile = cmp.Or(s.passwordFile, base.passwordFile)
	s.tokenFile = cmp.Or(s.tokenFile, base.tokenFile)
	s.version = cmp.Or(s.version, base.version)
	s.timeout = cmp.Or(s.timeout, base.timeout)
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
	flags.Func("brokers", "bootstrap brokers, `HOST:PORT`,...; \"embedded\" starts an in-process cluster with sample data "+
		"(default $ASSIGNKIT_BROKERS)", func(text string) (err error) { s.brokers, err = addresses(text); return err })
	addBool(flags, &s.tls, "tls",
		"connect with TLS; implied by any --tls-* flag; PLAIN and OAUTHBEARER need --tls or --tls=false")
	flags.StringVar(&s.tlsCA, "tls-ca", "", "trust the CA certificates in `FILE` (PEM) instead of the system's")
	flags.StringVar(&s.tlsCert, "tls-cert", "", "client certificate `FILE` (PEM), for mutual TLS")
	flags.StringVar(&s.tlsKey, "tls-key", "", "private key `FILE` (PEM) for --tls-cert")
	flags.StringVar(&s.tlsServerName, "tls-server-name", "",
		"verify broker certificates against `NAME` instead of the host name")
	addBool(flags, &s.tlsInsecure, "tls-insecure",
		"skip certificate verification; this allows man-in-the-middle attacks")
	flags.Func("sasl", "SASL `MECHANISM`: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", s.setMechanism)
	flags.StringVar(&s.user, "sasl-user", "", "SASL user `NAME`")
	flags.StringVar(&s.passwordFile, "sasl-password-file", "",
		"read the SASL password from `FILE` (default: use $ASSIGNKIT_SASL_PASSWORD)")
	flags.StringVar(&s.tokenFile, "sasl-token-file", "",
		"read the OAUTHBEARER token from `FILE` at each authentication")
	flags.Func("timeout", "wait at most `DURATION` for a connection or a response (default 10s)", s.setTimeout)
	flags.Func("kafka-version",
		"use only requests that Kafka `VERSION` supports (default: the brokers' version)", s.setVersion)

	_ = cmd.RegisterFlagCompletionFunc("sasl", cobra.FixedCompletions(mechanisms, cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("brokers", cobra.FixedCompletions([]string{Embedded}, cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"sasl-user", "tls-server-name", "timeout", "kafka-version"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
}

// optional is a flag that is true, false or not given.
type optional struct{ at **bool }

func (o *optional) String() string   { return "" }
func (o *optional) Type() string     { return "bool" }
func (o *optional) IsBoolFlag() bool { return true }
func (o *optional) Set(text string) error {
	switch text {
	case "true", "false":
		*o.at = new(text == "true")
		return nil
	}
	return cmdutil.Usage("must be true or false")
}

func addBool(flags *pflag.FlagSet, at **bool, name, usage string) {
	flags.Var(&optional{at}, name, usage)
	flags.Lookup(name).NoOptDefVal = "true"
}

// addresses parses a comma-separated list of broker addresses.
func addresses(text string) ([]string, error) {
	var list []string
	for part := range strings.SplitSeq(text, ",") {
		addr, err := address(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		if !slices.Contains(list, addr) {
			list = append(list, addr)
		}
	}
	if len(list) > 1 && slices.Contains(list, Embedded) {
		return nil, fmt.Errorf("%s cannot be combined with other brokers", Embedded)
	}
	return list, nil
}

func address(text string) (string, error) {
	if text == Embedded {
		return text, nil
	}
	if text == "" {
		return "", errors.New("an address is empty; expected HOST:PORT")
	}
	if strings.Contains(text, "@") { // the text may contain a password
		return "", errors.New("an address contains credentials; use HOST:PORT, and give the user with --sasl-user")
	}
	if _, rest, ok := strings.Cut(text, "://"); ok {
		return "", fmt.Errorf("%q is a URL; expected HOST:PORT, such as %s", text, rest)
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		if !strings.Contains(text, ":") {
			return "", fmt.Errorf("%q has no port; expected HOST:PORT, such as %s:9092", text, text)
		}
		return "", fmt.Errorf("%q is not HOST:PORT; IPv6 addresses go in brackets, as in [::1]:9092", text)
	}
	if n, err := strconv.Atoi(port); host == "" || err != nil || n < 1 || n > 65535 {
		return "", fmt.Errorf("%q is not HOST:PORT with a port from 1 to 65535", text)
	}
	return text, nil
}

func (s *settings) setMechanism(text string) error {
	for _, m := range mechanisms {
		if strings.EqualFold(text, m) {
			s.mechanism = m
			return nil
		}
	}
	if near := suggest.Nearest(strings.ToUpper(text), mechanisms); near != "" {
		return fmt.Errorf("unknown SASL mechanism %q; did you mean %s?", text, near)
	}
	return fmt.Errorf("unknown SASL mechanism %q; valid mechanisms: %s", text, strings.Join(mechanisms, ", "))
}

func (s *settings) setTimeout(text string) error {
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Millisecond || d > time.Hour {
		return fmt.Errorf("%q is not a duration between 1ms and 1h, such as 5s", text)
	}
	s.timeout = d
	return nil
}

// oldest is the oldest Kafka version that the commands support.
var oldest = sarama.V2_4_0_0

func (s *settings) setVersion(text string) error {
	v, err := kafkaVersion(text)
	if err != nil {
		return err
	}
	s.version = v.String()
	return nil
}

// kafkaVersion parses a version such as 3.6 or 3.6.1.
func kafkaVersion(text string) (sarama.KafkaVersion, error) {
	full := text
	if strings.Count(full, ".") == 1 {
		full += ".0"
	}
	v, err := sarama.ParseKafkaVersion(full)
	switch {
	case err != nil:
		return v, fmt.Errorf("%q is not a Kafka version, such as 3.6.0", text)
	case !v.IsAtLeast(oldest):
		return v, fmt.Errorf("%s is too old; the oldest supported version is %s", text, oldest)
	}
	return v, nil
}
