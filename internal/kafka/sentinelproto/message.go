package sentinelproto

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/nudge"
)

// Version is that of the messages. Both ends are the same program as a rule, but need not be.
const Version = 1

// A Message goes from a member to its sentinel: one of its fields is set.
type Message struct {
	Hello   *Hello  `json:",omitempty"` // the first
	Member  *Member `json:",omitempty"` // whenever it has changed
	Token   *Token  `json:",omitempty"` // of OAUTHBEARER, whenever there is another
	Goodbye bool    `json:",omitempty"` // the last: nothing is to be done
}

// Hello is what stays.
type Hello struct {
	Version  int
	Settings Settings
	Group    string
	Instance string        // of a static member
	Patience time.Duration // how long to try: the session timeout, after which the group has given the member up itself
}

// A Member is who is to be taken out of the group.
type Member struct {
	ID          string           // "": nobody is
	Coordinator string           // its address, as known last; may be ""
	Brokers     []string         // addresses at which somebody may know the coordinator
	Peers       []netip.AddrPort // to be nudged then
	Key         nudge.Key
}

// Token is what a login by OAUTHBEARER takes.
type Token struct {
	Text       string
	Extensions map[string]string `json:",omitempty"`
}

// String has no secrets.
func (t Token) String() string { return "token" }

// GoString is for %#v.
func (t Token) GoString() string { return t.String() }

// A Response is the sentinel's only message to the member. It is sent in reply
// to the Hello.
type Response struct {
	Ready   bool
	Problem string `json:",omitempty"`
}

// Encode writes a message or an answer as a line.
func Encode(v any) ([]byte, error) {
	line, err := json.Marshal(v)
	return append(line, '\n'), err
}

// maxLine is larger than any message.
const maxLine = 16 << 20

// lines reads them. One that has no end was being written by who has died, and is left out.
func lines(r io.Reader) *bufio.Scanner {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxLine)
	s.Split(func(data []byte, last bool) (int, []byte, error) {
		if i := bytes.IndexByte(data, '\n'); i >= 0 {
			return i + 1, data[:i], nil
		}
		if last {
			return len(data), nil, nil
		}
		return 0, nil, nil
	})
	return s
}

// ReadResponse reads the sentinel's [Response] and returns an error unless the
// sentinel is ready.
func ReadResponse(r io.Reader) error {
	in := lines(r)
	if !in.Scan() {
		return errors.Join(in.Err(), io.ErrUnexpectedEOF)
	}
	var a Response
	if err := json.Unmarshal(in.Bytes(), &a); err != nil {
		return fmt.Errorf("reading the sentinel's response: %w", err)
	}
	if !a.Ready {
		return fmt.Errorf("the sentinel reported: %s", a.Problem)
	}
	return nil
}

// tokens provides the latest.
type tokens struct{ latest *Token }

// errNoToken is why a login fails.
var errNoToken = errors.New("the member has not sent an OAuth token")

// Token makes it a [sarama.AccessTokenProvider].
func (t *tokens) Token() (*sarama.AccessToken, error) {
	if t.latest == nil {
		return nil, errNoToken
	}
	return &sarama.AccessToken{Token: t.latest.Text, Extensions: t.latest.Extensions}, nil
}
