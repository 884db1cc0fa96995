package clientprops

import (
	"encoding/base64"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestTokenOutlastsAnOutage(t *testing.T) {
	issuers := map[string]func() (*oauth2.Token, error){
		"expires_in": func() (*oauth2.Token, error) {
			return &oauth2.Token{AccessToken: time.Now().String(), Expiry: time.Now().Add(time.Hour)}, nil
		},
		"JWT": func() (*oauth2.Token, error) {
			claims := fmt.Appendf(nil, `{"exp":%d}`, time.Now().Add(time.Hour).Unix())
			return &oauth2.Token{AccessToken: "e30." + base64.RawURLEncoding.EncodeToString(claims) + "."}, nil
		},
	}
	for name, issue := range issuers {
		for _, hang := range []time.Duration{0, tokenTimeout} {
			t.Run(fmt.Sprint(name, " ", hang), func(t *testing.T) {
				tune.Bubble(t, func(t *testing.T) { outlastOutage(t, issue, hang) })
			})
		}
	}
}

func outlastOutage(t *testing.T, issue func() (*oauth2.Token, error), hang time.Duration) {
	errDown := errors.New("down")
	var requests atomic.Int32
	down := func() (*oauth2.Token, error) {
		requests.Add(1)
		time.Sleep(hang)
		return nil, errDown
	}
	var cache tokenCache
	first, _ := cache.get(issue)
	time.Sleep(50 * time.Minute)
	began := time.Now()
	for range 20 {
		if token, err := cache.get(down); token != first || err != nil {
			t.Fatalf("during the outage: %q, %v", token, err)
		}
	}
	if took := time.Since(began); took > renewalWait || requests.Load() != 1 {
		t.Errorf("the logins took %v and %d requests", took, requests.Load())
	}
	time.Sleep(time.Minute)
	if token, err := cache.get(issue); token == first || err != nil {
		t.Errorf("after the outage: %q, %v", token, err)
	}
	time.Sleep(time.Hour)
	if _, err := cache.get(down); !errors.Is(err, errDown) {
		t.Errorf("with an expired token: %v", err)
	}
}
