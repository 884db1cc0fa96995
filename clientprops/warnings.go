package clientprops

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Warnings describes settings that [Properties.Config] accepts, but that are
// unsafe or probably do not have the intended effect. The warnings never
// include a setting's value.
func (p Properties) Warnings() []string {
	var warnings []string
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	p = p.withJavaNames()
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch meant := p.misspelled(key); {
		case meant != "" && !p.secures(meant):
			warn("ignoring the unknown setting %q; did you mean %s?", key, meant)
		case p["security.protocol"] == "" && strings.HasPrefix(key, "ssl.") && librdkafkaLine().MatchString(key+"="):
			warn("%s has no effect without security.protocol", word(key))
		case !p.secures(key) || p[key] == "":
		case p["config.providers"] == "" && placeholder().MatchString(p[key]):
			warn("%s seems to name a config provider, but is read literally", word(key))
		case key == "sasl.username" && p["sasl.jaas.config"] != "":
			warn("ignoring sasl.username, because sasl.jaas.config is set")
		case slices.Contains(ignored, key):
			warn("ignoring %s, which is not supported", key)
		}
	}
	if p.secures("ssl.") && p.skipsVerification() {
		warn("%s=false accepts any certificate, including an attacker's", verification)
	}
	if _, options, err := parseJAAS(p["sasl.jaas.config"]); err == nil && p.secures("sasl.") {
		for _, key := range slices.Sorted(maps.Keys(options)) {
			if strings.HasPrefix(key, "oauth.") && (!p.usesStrimzi(options) || !strimziOption().MatchString(key)) {
				warn("ignoring the option %s in sasl.jaas.config", word(key))
			}
		}
	}
	return append(warnings, p.pastedWarnings()...)
}

var ignored = strings.Fields(`sasl.kerberos.kinit.cmd sasl.oauthbearer.config ssl.curves.list ssl.sigalgs.list
	ssl.providers ssl.engine.location ssl.ca.certificate.stores`)
