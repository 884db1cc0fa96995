package clientprops

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	krb5config "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/assignkit/assignkit/internal/limited"
)

// kerberosConfig translates the options of Java's Krb5LoginModule.
func (p Properties) kerberosConfig(options Properties) (sarama.GSSAPIConfig, error) {
	config := sarama.GSSAPIConfig{
		KerberosConfigPath: cmp.Or(os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"),
		ServiceName:        cmp.Or(options["serviceName"], p["sasl.kerberos.service.name"]),
		// Java does not use FAST pre-authentication, and Active Directory
		// refuses it.
		DisablePAFXFAST: true,
	}
	if config.ServiceName == "" {
		return config, errors.New("sasl.kerberos.service.name is missing; it is usually kafka")
	}

	// A principal without a realm gets the default realm of krb5.conf.
	krb5, err := krb5config.Load(config.KerberosConfigPath)
	if err != nil {
		return config, fmt.Errorf("reading the Kerberos configuration (set KRB5_CONFIG to its path): %w", err)
	}
	user, realm, _ := strings.Cut(options["principal"], "@")
	config.Username = user
	config.Realm = cmp.Or(realm, krb5.LibDefaults.DefaultRealm)

	switch {
	case strings.EqualFold(options["useKeyTab"], "true") && options["keyTab"] != "" && user != "":
		config.AuthType = sarama.KRB5_KEYTAB_AUTH
		config.KeyTabPath = strings.TrimPrefix(options["keyTab"], "file:")

		// Sarama needs only the path, but a bad file should fail now.
		// Unmarshal's error is dropped, because it would reveal the keys.
		data, err := limited.ReadFile(config.KeyTabPath, maxFile)
		if err == nil && keytab.New().Unmarshal(data) != nil {
			err = fmt.Errorf("%s is not a keytab", config.KeyTabPath)
		}
		return config, err

	case strings.EqualFold(options["useTicketCache"], "true"):
		path := cmp.Or(options["ticketCache"], os.Getenv("KRB5CCNAME"), fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid()))
		config.AuthType = sarama.KRB5_CCACHE_AUTH
		config.CCachePath = strings.TrimPrefix(path, "FILE:")
		cache, err := loadTicketCache(config.CCachePath)
		if err != nil {
			return config, fmt.Errorf("reading the ticket cache (run kinit with KRB5CCNAME=FILE:PATH): %w", err)
		}

		// The cache decides who authenticates, so a configured principal must
		// agree with it.
		config.Username = cache.GetClientPrincipalName().PrincipalNameString()
		config.Realm = cache.GetClientRealm()
		if user != "" && (user != config.Username || realm != "" && realm != config.Realm) {
			return config, fmt.Errorf("the ticket cache is for %s@%s; run kinit %s",
				config.Username, config.Realm, options["principal"])
		}
		return config, checkExpiry(cache, config.CCachePath)
	}
	return config, errors.New("Krb5LoginModule needs useKeyTab=true with keyTab and principal, or useTicketCache=true")
}

// checkExpiry refuses a cache whose tickets have all expired.
func checkExpiry(cache *credentials.CCache, path string) error {
	var end time.Time
	for _, ticket := range cache.GetEntries() {
		if ticket.EndTime.After(end) {
			end = ticket.EndTime
		}
	}
	if !end.IsZero() && time.Now().After(end) {
		return fmt.Errorf("the Kerberos ticket in %s expired at %s; run kinit", path, end.UTC().Format(time.RFC3339))
	}
	return nil
}

func loadTicketCache(path string) (cache *credentials.CCache, err error) {
	defer func() {
		if recover() != nil { // the library reads past the end of a truncated file
			err = fmt.Errorf("%s is empty or damaged", path)
		}
	}()
	return credentials.LoadCCache(path)
}
