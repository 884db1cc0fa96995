package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/IBM/sarama"
)

// Kafka hashes the UTF-8 bytes of a password as they are. SASLprep would turn
// ² into 2 and µ into μ, drop a soft hyphen, and reject a tab.
func TestCredentialsAreNotNormalized(t *testing.T) {
	for _, text := range []string{"test-m²-µ", "soft\u00adhyphen", "with\ttab"} {
		c := For(sarama.SASLTypeSCRAMSHA256)()
		if err := c.Begin(text, text, ""); err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		first, _ := c.Step("")
		nonce, ok := strings.CutPrefix(first, "n,,n="+text+",r=")
		if !ok {
			t.Errorf("user name %q was changed: %q", text, first)
			continue
		}
		challenge := "r=" + nonce + "x,s=c2FsdA==,i=4096"
		final, _ := c.Step(challenge)
		final, _, _ = strings.Cut(final, ",p=")
		salted, _ := pbkdf2.Key(sha256.New, text, []byte("salt"), 4096, sha256.Size)
		signature := mac(mac(salted, "Server Key"), first[len("n,,"):]+","+challenge+","+final)
		if _, err := c.Step("v=" + base64.StdEncoding.EncodeToString(signature)); err != nil {
			t.Errorf("password %q was changed: %v", text, err)
		}
	}
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
