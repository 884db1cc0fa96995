package connect

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestExpiredClientCertificate(t *testing.T) {
	ca := kafkatest.NewAuthority(t)
	old := ca.Issue(t, "old", time.Now().Add(-time.Hour))
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		conf := serverTLS(t, ca.Issue(t, "broker", time.Time{}, embeddedtest.Host(t)))
		conf.ClientAuth, conf.MaxVersion = tls.RequireAndVerifyClientCert, version
		file := write(t, "kcat.conf", fmt.Sprintf("metadata.broker.list=%s\nsecurity.protocol=ssl\n"+
			"ssl.ca.location=%s\nssl.certificate.location=%s\nssl.key.location=%s",
			fake(t, kfake.TLS(conf)), ca.File, old.Cert, old.Key))
		_, _, err := dial(t, t.Context(), "--command-config", file)
		if !errors.Is(err, ErrCertificate) || !strings.Contains(err.Error(), `"CN=old" expired at`) {
			t.Error(err)
		}
	}
}

func TestExpiredToken(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startFake(t)
		for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
			embeddedtest.Control(t, cluster, key, func(r kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				response := r.ResponseKind()
				if refusal, ok := response.(*kmsg.SASLAuthenticateResponse); ok {
					refusal.ErrorCode = kerr.SaslAuthenticationFailed.Code
				}
				return response, nil, true
			})
		}
		for claims, expired := range map[string]bool{`{"exp":86400.5}`: true, `{"exp":9e9}`: false, `{}`: false} {
			token := write(t, "token", "e30."+base64.RawURLEncoding.EncodeToString([]byte(claims))+".")
			_, _, err := dial(t, t.Context(), "--brokers", cluster.ListenAddrs()[0], "--sasl", "OAUTHBEARER",
				"--tls=false",
				"--sasl-token-file", token)
			if !errors.Is(err, ErrCredentials) || strings.Contains(err.Error(), "token expired at") != expired {
				t.Errorf("%s: %v", claims, err)
			}
		}
	})
}
