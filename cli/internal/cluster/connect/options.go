package connect

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/IBM/sarama"
	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// Options holds a command's connection flags. It contains no secrets; Dial
// reads them later.
type Options struct {
	flags   settings
	profile string // --profile
	file    string // --config

	commandConfig string
	dialer        conn.Dialer // nil for TCP
}

// UseNetwork makes Dial reach the brokers through dialer, for tests on virtual
// time.
func (o *Options) UseNetwork(dialer conn.Dialer) { o.dialer = dialer }

// AddFlags adds the shared connection flags to a command.
func AddFlags(cmd *cobra.Command, o *Options) {
	o.flags.addFlags(cmd)
	cmd.Flags().StringVar(&o.profile, "profile", "",
		"use the connection profile `NAME`; other flags override it (default $ASSIGNKIT_PROFILE)")
	cmd.Flags().StringVar(&o.file, "config", "",
		"read profiles from `FILE` (default: assignkit/config.yaml in the user's configuration directory)")
	cmd.Flags().StringVar(&o.commandConfig, "command-config", "",
		"read brokers, TLS and SASL settings from a Java or librdkafka properties `FILE`; other flags override it")
	_ = cmd.RegisterFlagCompletionFunc("profile",
		func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return o.profileNames(), cobra.ShellCompDirectiveNoFileComp
		})
}

// Given reports whether the command line names a cluster. It ignores the
// environment.
func (o *Options) Given() bool {
	return len(o.flags.brokers) > 0 || o.profile != "" || o.commandConfig != ""
}

// profileNames lists the profiles for shell completion. It ignores errors.
func (o *Options) profileNames() []string {
	path, err := o.configPath()
	if err != nil {
		return nil
	}
	profiles, err := readConfig(path)
	if err != nil {
		return nil
	}
	return names(profiles)
}

// target holds the validated settings and secrets for one cluster.
type target struct {
	settings
	password Secret
	dialer   conn.Dialer // nil for TCP
	// Both fields hold the path of the --command-config file, for hints in
	// error messages. tlsFile is empty if flags override the file's TLS
	// settings. saslFile is empty if flags override its SASL settings.
	tlsFile, saslFile string
}

// resolve merges and validates the flags, environment and profile, in that
// order of precedence. Warnings go to warn, which may be nil.
func (o *Options) resolve(warn io.Writer) (*target, error) {
	read := o.readProfile
	named := o.profile != ""
	if o.commandConfig != "" {
		read = func() (settings, error) { return o.readCommandConfig(warn) }
		named = true
	}
	profile, err := read()
	if err != nil {
		return nil, err
	}

	// Hints in errors point to the properties file only for settings that no
	// flag overrides.
	resolved := &target{settings: o.flags.or(profile), dialer: o.dialer}
	if o.flags.tls == nil && !o.flags.secures() {
		resolved.tlsFile = o.commandConfig
	}
	if o.flags.mechanism == "" {
		resolved.saslFile = o.commandConfig
	}

	// --profile overrides ASSIGNKIT_BROKERS, so that the profile's credentials
	// are never sent to another cluster.
	env := os.Getenv("ASSIGNKIT_BROKERS")
	if env != "" && len(o.flags.brokers) == 0 && (!named || len(profile.brokers) == 0) {
		resolved.brokers, err = addresses(env)
		if err != nil {
			return nil, fmt.Errorf("ASSIGNKIT_BROKERS: %w", err)
		}
	}
	resolved.timeout = cmp.Or(resolved.timeout, defaultTimeout)

	switch {
	case len(resolved.brokers) == 0 && o.commandConfig != "":
		return nil, cmdutil.Usage("%s has no bootstrap.servers; give --brokers HOST:PORT", o.commandConfig)
	case len(resolved.brokers) == 0:
		return nil, cmdutil.Usage("no cluster given; use --brokers HOST:PORT or --profile NAME, or set "+
			"ASSIGNKIT_BROKERS or ASSIGNKIT_PROFILE; to try it without a cluster, use --brokers %s", Embedded)
	case resolved.embedded():
		return resolved, o.flags.checkEmbedded()
	}

	tlsStated := resolved.tls != nil
	if err := resolved.checkTLS(o.flags); err != nil {
		return nil, err
	}
	if err := resolved.checkSASL(o.flags.passwordFile != ""); err != nil {
		return nil, err
	}
	if !tlsStated && resolved.revealsSecret() {
		return nil, o.unencrypted(resolved.mechanism)
	}
	resolved.warn(warn)
	return resolved, nil
}

func (t *target) embedded() bool { return slices.Equal(t.brokers, []string{Embedded}) }

// checkEmbedded rejects flags that make no sense for the embedded, in-process
// cluster. The same settings are ignored if they come from a profile.
func (s settings) checkEmbedded() error {
	if s.tls != nil && *s.tls || s.secures() || s.mechanism != "" && s.mechanism != noSASL ||
		s.user != "" || s.passwordFile != "" || s.tokenFile != "" {
		return cmdutil.Usage("--brokers %s does not support TLS or SASL; remove the --tls and --sasl flags", Embedded)
	}
	return nil
}

func (t *target) checkTLS(flags settings) error {
	switch {
	case t.tls == nil:
		t.tls = new(t.secures())
	case !*t.tls && flags.secures():
		return cmdutil.Usage("--tls=false cannot be used with other --tls-* flags")
	}
	switch {
	case !*t.tls:
		return nil
	case t.tlsKey != "" && t.tlsCert == "":
		return cmdutil.Usage("--tls-key requires --tls-cert, the client certificate")
	case t.tlsCert != "" && t.tlsKey == "":
		return cmdutil.Usage("--tls-cert requires --tls-key, the certificate's private key")
	}
	return nil
}

// checkSASL validates the mechanism's settings and reads the password.
func (t *target) checkSASL(passwordFlag bool) error {
	if t.mechanism == sarama.SASLTypeGSSAPI && (t.user != "" || passwordFlag || t.tokenFile != "") {
		return cmdutil.Usage("Kerberos takes no --sasl- flags; edit sasl.jaas.config, or choose a mechanism with " +
			"--sasl")
	}

	// A login from --command-config is complete, unless a flag replaces its
	// secret.
	if t.fileLogin() && !passwordFlag && t.tokenFile == "" {
		t.password = NewSecret(t.properties.Net.SASL.Password)
		return nil
	}

	switch t.mechanism {
	case noSASL:
		t.mechanism = ""
		return nil
	case "":
		if t.user != "" || t.passwordFile != "" || t.tokenFile != "" {
			return cmdutil.Usage("the SASL mechanism is missing; add --sasl %s", strings.Join(mechanisms[:4], "|"))
		}
		return nil
	case oauthBearer:
		if t.tokenFile == "" {
			return cmdutil.Usage("--sasl %s needs --sasl-token-file", t.mechanism)
		}
		_, err := tokenFile(t.tokenFile).Token() // report a bad file before connecting
		return err
	}

	// The remaining mechanisms, PLAIN and SCRAM, need a user and a password.
	if t.user == "" {
		return cmdutil.Usage("--sasl %s needs --sasl-user", t.mechanism)
	}
	env := os.Getenv("ASSIGNKIT_SASL_PASSWORD")
	var err error
	switch {
	case env != "" && !passwordFlag: // the environment overrides a profile
		t.password = NewSecret(env)
	case t.passwordFile != "":
		t.password, err = readSecret("password", t.passwordFile)
	default:
		err = cmdutil.Usage("--sasl %s needs a password: set ASSIGNKIT_SASL_PASSWORD, or give --sasl-password-file",
			t.mechanism)
	}
	return err
}

// revealsSecret reports whether a password or token would cross the network
// unencrypted. SCRAM and Kerberos send neither.
func (t *target) revealsSecret() bool {
	return !*t.tls && (t.mechanism == plain || t.mechanism == oauthBearer)
}

// unencrypted returns the error for a login that would reveal its secret,
// although no flag or file has turned TLS off.
func (o *Options) unencrypted(mechanism string) error {
	inProfile := ""
	if o.flags.mechanism == "" && o.commandConfig == "" {
		inProfile = ` (in the profile: "tls: true" or "tls: false")`
	}
	return cmdutil.Usage("%s without TLS would send the credentials unencrypted; add --tls, or --tls=false to "+
		"send them anyway%s", mechanism, inProfile)
}

func (t *target) warn(w io.Writer) {
	if w == nil {
		return
	}
	if *t.tls && t.tlsInsecure != nil && *t.tlsInsecure {
		fmt.Fprintln(w, "assignctl: warning: --tls-insecure accepts any certificate; an attacker on the network can "+
			"read and change all traffic, including credentials")
	}
}
