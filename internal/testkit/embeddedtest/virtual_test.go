//go:build unix

package embeddedtest_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func dial(t *testing.T, addr string) net.Conn {
	t.Helper()
	c, err := embeddedtest.Dialer{}.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// The in-memory network must behave like real TCP, so that tests give the same
// results on both.
func TestNetworksAgree(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"refused": refused, "silent": silent, "peer closes": peerCloses, "close ends a read": closeEndsRead,
	} {
		t.Run(name+"/real", test)
		embeddedtest.RunVirtual(t, name+"/virtual", test)
	}
}

func refused(t *testing.T) {
	_, err := embeddedtest.Dialer{}.Dial("tcp", embeddedtest.Nobody(t))
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("Dial returned %v", err)
	}
}

func silent(t *testing.T) {
	c := dial(t, embeddedtest.Silent(t))
	if _, err := io.WriteString(c, "request"); err != nil {
		t.Fatal(err)
	}
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Read returned %v", err)
	}
}

func peerCloses(t *testing.T) {
	l := embeddedtest.Listen(t)
	client := dial(t, l.Addr().String())
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(server, "response")
	_ = server.Close()
	if got, err := io.ReadAll(client); string(got) != "response" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}

func closeEndsRead(t *testing.T) {
	c := dial(t, embeddedtest.Silent(t))
	time.AfterFunc(time.Millisecond, func() { _ = c.Close() })
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Read returned %v", err)
	}
}
