package connect

import (
	"fmt"
	"strings"
	"testing"
)

func TestSecretsAreSentUnencryptedOnlyOnRequest(t *testing.T) {
	t.Setenv("ASSIGNKIT_BROKERS", "kafka:9092")
	t.Setenv("ASSIGNKIT_SASL_PASSWORD", "secret")
	const (
		plainFlags   = "--sasl PLAIN --sasl-user u"
		plainProfile = "sasl: {mechanism: PLAIN, user: u}"
		plainLogin   = "\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=secret"
		refused      = "would send the credentials unencrypted; add --tls, or --tls=false"
	)
	tokenFlags := "--sasl OAUTHBEARER --sasl-token-file " + write(t, "token", "secret")
	tests := map[string]struct{ flags, profile, properties, want string }{
		"PLAIN":            {flags: plainFlags, want: refused},
		"OAUTHBEARER":      {flags: tokenFlags, want: refused},
		"SCRAM":            {flags: "--sasl SCRAM-SHA-256 --sasl-user u", want: "TLS false"},
		"TLS turned off":   {flags: plainFlags + " --tls=false", want: "TLS false"},
		"TLS turned on":    {flags: tokenFlags + " --tls", want: "TLS true"},
		"TLS implied":      {flags: plainFlags + " --tls-server-name k", want: "TLS true"},
		"TLS not implied":  {flags: plainFlags + " --tls-insecure=false", want: refused},
		"profile":          {profile: plainProfile, want: `"tls: false"`},
		"profile says off": {profile: plainProfile + ", tls: false", want: "TLS false"},
		"profile and flag": {profile: plainProfile, flags: "--tls=false", want: "TLS false"},
		"profile unused":   {profile: plainProfile, flags: "--brokers embedded", want: "embedded"},

		"SASL_PLAINTEXT": {properties: "security.protocol=SASL_PLAINTEXT" + plainLogin, want: "TLS false"},
		"sasl_plaintext and flags": {
			properties: "security.protocol=sasl_plaintext", flags: tokenFlags, want: "TLS false",
		},
		"SASL_PLAINTEXT and --tls": {
			properties: "security.protocol=SASL_PLAINTEXT" + plainLogin, flags: "--tls-server-name k", want: "TLS true",
		},
		"PLAINTEXT and flags":   {properties: "security.protocol=PLAINTEXT", flags: plainFlags, want: refused},
		"no protocol and flags": {properties: "bootstrap.servers=k:1", flags: plainFlags, want: refused},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			args := strings.Fields(test.flags)
			if test.profile != "" {
				t.Setenv("ASSIGNKIT_PROFILE", "p")
				args = append(args, "--config", write(t, "config.yaml", "profiles: {p: {"+test.profile+"}}"))
			}
			if test.properties != "" {
				args = append(args, "--command-config", write(t, "client.properties", test.properties))
			}
			options, _ := parse(t, args...)

			resolved, err := options.resolve(nil)

			got := fmt.Sprint(err)
			if err == nil && resolved.embedded() {
				got = "embedded"
			} else if err == nil {
				got = fmt.Sprint("TLS ", *resolved.tls)
			}
			if !strings.Contains(got, test.want) {
				t.Errorf("resolve() gives %q, want %q", got, test.want)
			}
		})
	}
}
