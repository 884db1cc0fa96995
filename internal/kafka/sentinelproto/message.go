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

// Version is the protocol version. The two processes usually run the same
// binary, but need not.
const Version = 1

// A Message goes from a member to its sentinel: one of its fields is set.
type Message struct {
	Hello   *Hello  `json:",omitempty"` // the first message
	Member  *Member `json:",omitempty"` // sent whenever a field of Member changes
	Token   *Token  `json:",omitempty"` // sent for each new OAUTHBEARER token
	Goodbye bool    `json:",omitempty"` // sent last, on graceful shutdown; the sentinel then sends no LeaveGroup
}

// Hello holds the settings that never change.
type Hello struct {
	Version  int
	Settings Settings
	Group    string
	Instance string // the instance id of a static member
	// Patience is how long the sentinel retries LeaveGroup. It equals the
	// session timeout, after which the coordinator removes the member anyway.
	Patience time.Duration
}

// A Member identifies the member to remove from the group.
type Member struct {
	ID          string           // "" if there is no member to remove
	Coordinator string           // last known address; may be ""
	Brokers     []string         // addresses for FindCoordinator
	Peers       []netip.AddrPort // members to notify of the rebalance after LeaveGroup
	Key         nudge.Key
}

// Token is an OAUTHBEARER token.
type Token struct {
	Text       string
	Extensions map[string]string `json:",omitempty"`
}

// String hides the token.
func (t Token) String() string { return "token" }

// GoString hides the token from %#v.
func (t Token) GoString() string { return t.String() }

// A Response is the sentinel's only message to the member. It is sent in reply
// to the Hello.
type Response struct {
	Ready   bool
	Problem string `json:",omitempty"`
}

// Encode encodes a [Message] or a [Response] as one line of JSON.
func Encode(v any) ([]byte, error) {
	line, err := json.Marshal(v)
	return append(line, '\n'), err
}

// maxLine is larger than any message.
const maxLine = 16 << 20

// lines returns a scanner of complete lines. An unterminated last line is
// dropped, because it means that the sender died while writing.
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

// tokens provides the latest token that the member sent.
type tokens struct{ latest *Token }

var errNoToken = errors.New("the member has not sent an OAuth token")

// Token implements [sarama.AccessTokenProvider].
func (t *tokens) Token() (*sarama.AccessToken, error) {
	if t.latest == nil {
		return nil, errNoToken
	}
	return &sarama.AccessToken{Token: t.latest.Text, Extensions: t.latest.Extensions}, nil
}
