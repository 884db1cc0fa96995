//go:build unix

package supervisor

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/process"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// These plugins send malformed gRPC.
func init() {
	plays["rawsocket"] = func() {
		playSocket(func(c net.Conn) { _, _ = io.WriteString(c, "the answer is 42\r\n\r\n") }, false)
	}
	plays["rawtls"] = func() {
		playSocket(func(c net.Conn) { _, _ = c.Write(bytes.Repeat([]byte{0xff}, 1<<16)) }, true)
	}
	plays["rawsilent"] = func() {
		playSocket(func(c net.Conn) {
			fmt.Fprintln(os.Stderr, "accepted")
			_, _ = io.Copy(io.Discard, c)
		}, false)
	}
	plays["rawcloses"] = func() { playSocket(func(c net.Conn) { _ = c.Close() }, true) }

	// 0xff 0x13 is a protobuf tag with the invalid wire type 7.
	plays["rawgarbage"] = rawAnswer(func(w io.Writer) { frame(w, 0, bytes.Repeat([]byte{0xff, 0x13}, 100)) })

	// Field 1 declares 127 bytes, and has 3.
	plays["rawtruncated"] = rawAnswer(func(w io.Writer) { frame(w, 0, []byte{0x0a, 0x7f, 1, 2, 3}) })
	plays["rawempty"] = rawAnswer(func(w io.Writer) { frame(w, 0, nil) })
	plays["rawnone"] = rawAnswer(func(io.Writer) {})

	// The gRPC header declares 256 bytes, and one follows.
	plays["rawhalf"] = rawAnswer(func(w io.Writer) { _, _ = w.Write([]byte{0, 0, 0, 1, 0, 7}) })
	plays["rawdeclared"] = rawAnswer(func(w io.Writer) {
		head(w, 0, 1<<30)
		_, _ = w.Write(make([]byte, 100))
	})
	plays["rawstreamed"] = rawAnswer(func(w io.Writer) {
		head(w, 0, 1<<30)
		for chunk := make([]byte, 1<<20); ; {
			if _, err := w.Write(chunk); err != nil {
				return
			}
		}
	})
	plays["rawslow"] = rawAnswer(func(w io.Writer) { // a response of legal size that never completes
		head(w, 0, 60<<20)
		w.(http.Flusher).Flush()
		fmt.Fprintln(os.Stderr, "responding")
		for chunk := make([]byte, 1<<10); ; time.Sleep(time.Millisecond) {
			if _, err := w.Write(chunk); err != nil {
				return
			}
		}
	})
	plays["rawbomb"] = rawAnswer(func(w io.Writer) {
		var small bytes.Buffer
		z, _ := gzip.NewWriterLevel(&small, gzip.BestSpeed)

		// 128 MiB of zeros, twice wire.MaxMessage.
		for range 1 << 7 {
			_, _ = z.Write(make([]byte, 1<<20))
		}
		_ = z.Close()
		frame(w, 1, small.Bytes())
	})
	plays["rawstatus"] = func() {
		playHTTP(func(w http.ResponseWriter) {
			w.Header().Set("Grpc-Status", "13") // Internal
			w.Header().Set("Grpc-Message", strings.Repeat("x", 500<<10))
		})
	}
}

// playSocket sends non-gRPC data on each connection, with or without TLS.
func playSocket(say func(net.Conn), encrypted bool) {
	l, config := rawListen()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		if encrypted {
			c = tls.Server(c, config)
		}
		go say(c)
	}
}

// rawListen listens on a socket and prints the plugin handshake.
func rawListen() (net.Listener, *tls.Config) {
	printCause()
	config, _, err := process.NewCertificate(time.Now())
	if err != nil {
		panic(err)
	}
	config.NextProtos = []string{"h2"}

	path := inSocketDir("raw")
	l, err := net.Listen("unix", path)
	if err != nil {
		panic(err)
	}

	certificate := base64.RawStdEncoding.EncodeToString(config.Certificates[0].Certificate[0])
	fmt.Printf("1|%d|unix|%s|grpc|%s\n", pluginfile.ProtocolVersion, path, certificate)
	return l, config
}

// rawAnswer returns a plugin that responds to Assign with the raw bytes that
// the given function writes.
func rawAnswer(write func(io.Writer)) func() {
	return func() {
		playHTTP(func(w http.ResponseWriter) {
			w.Header().Set("Grpc-Encoding", "gzip")
			write(w)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		})
	}
}

// playHTTP runs a plugin on a plain HTTP/2 srv. The plugin describes itself
// as the sticky assignor, and the given function writes the Assign response.
func playHTTP(assign func(http.ResponseWriter)) {
	l, config := rawListen()
	srv := &http.Server{TLSConfig: config, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		switch r.URL.Path {
		case pluginproto.AssignorService_Describe_FullMethodName:
			said, _ := proto.Marshal(&pluginproto.DescribeResponse{Name: "sticky", Version: "0.0.0"})
			frame(w, 0, said)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		case pluginproto.AssignorService_Assign_FullMethodName:
			assign(w)
		default:
			w.Header().Set("Grpc-Status", "12") // Unimplemented
		}
	})}

	_ = srv.ServeTLS(l, "", "")
}

// head writes the header of a gRPC message: a compression flag and the size.
func head(w io.Writer, compressed byte, size uint32) {
	_, _ = w.Write(binary.BigEndian.AppendUint32([]byte{compressed}, size))
}

func frame(w io.Writer, compressed byte, data []byte) {
	head(w, compressed, uint32(len(data)))
	_, _ = w.Write(data)
}
