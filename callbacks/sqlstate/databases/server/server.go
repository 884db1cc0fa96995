// Package server runs a private PostgreSQL server for tests and measurements,
// with its data and socket in a temporary folder. PostgreSQL must be installed,
// for example from Debian's postgresql package.
package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
	"github.com/assignkit/assignkit/internal/wait"
)

// A Server is a running PostgreSQL. The caller stops it.
type Server struct {
	dir   string
	cmd   *exec.Cmd     // nil before it was started
	log   *bytes.Buffer // the server's output; read it only after the server exits
	ended chan struct{}
}

// Start creates an empty database and starts its server, with settings such as
// fsync=off. It returns once the server accepts connections.
func Start(ctx context.Context, settings ...string) (*Server, error) {
	bin, err := programs()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "assignkit-postgresql")
	if err != nil {
		return nil, err
	}

	s := &Server{dir: dir, log: &bytes.Buffer{}, ended: make(chan struct{})}
	if err := s.start(ctx, bin, settings); err != nil {
		stopErr := s.Stop()
		return nil, errors.Join(err, stopErr)
	}
	return s, nil
}

// programs returns the folder of PostgreSQL's programs. It searches PATH first,
// and then takes the newest Debian installation.
func programs() (string, error) {
	if path, err := exec.LookPath("initdb"); err == nil {
		path, err = filepath.EvalSymlinks(path) // the other programs are in the same folder
		return filepath.Dir(path), err
	}

	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(found) == 0 {
		return "", errors.New("no initdb: install PostgreSQL, as by apt-get install postgresql, " +
			"or put its programs into PATH")
	}

	version := func(path string) int {
		n, _ := strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(path)))) // a non-numeric version counts as 0
		return n
	}
	slices.SortFunc(found, func(a, b string) int { return version(a) - version(b) })
	return filepath.Dir(found[len(found)-1]), nil
}

// start creates the database with the programs in the folder bin, starts the
// server, and waits until it accepts connections.
func (s *Server) start(ctx context.Context, bin string, settings []string) error {
	owner, err := s.handOver()
	if err != nil {
		return err
	}

	data := filepath.Join(s.dir, "data")
	create := exec.CommandContext(ctx, filepath.Join(bin, "initdb"),
		"-D", data, "-U", "assignkit", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
	create.SysProcAttr = owner
	create.Dir = s.dir
	runtime.LockOSThread() // Linux stops a child process if the thread that started it exits
	defer runtime.UnlockOSThread()
	if out, err := create.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w\n%s", err, out)
	}

	// Without listen addresses, the server uses only its Unix socket and needs
	// no port.
	args := []string{"-D", data, "-k", s.dir, "-c", "listen_addresses="}
	for _, setting := range settings {
		args = append(args, "-c", setting)
	}
	cmd := exec.Command(filepath.Join(bin, "postgres"), args...)
	cmd.SysProcAttr = owner
	cmd.Dir = s.dir
	cmd.Stdout = s.log
	cmd.Stderr = s.log
	if err := subprocess.StartOnThread(cmd, func() { close(s.ended) }); err != nil {
		return err
	}
	s.cmd = cmd
	return s.await(ctx, bin, owner)
}

// handOver makes an unprivileged user the folder's owner if needed, because
// PostgreSQL refuses to run as root. It returns the process attributes for
// running as that user.
func (s *Server) handOver() (*syscall.SysProcAttr, error) {
	attr := childAttr()
	if os.Getuid() != 0 {
		return attr, nil
	}

	account, err := user.Lookup("postgres")
	if err != nil {
		account, err = user.Lookup("nobody")
		if err != nil {
			return nil, err
		}
	}

	uid, err := strconv.ParseUint(account.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(account.Gid, 10, 32)
	if err != nil {
		return nil, err
	}

	attr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	err = os.Chown(s.dir, int(uid), int(gid))
	return attr, err
}

// await waits until the server takes connections.
func (s *Server) await(ctx context.Context, bin string, owner *syscall.SysProcAttr) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	for {
		probe := exec.CommandContext(ctx, filepath.Join(bin, "pg_isready"),
			"-q", "-h", s.dir, "-U", "assignkit", "-d", "postgres")
		probe.SysProcAttr = owner
		probe.Dir = s.dir

		// A failing exit status means that the server is not ready yet. Give up
		// if the probe itself cannot run.
		var exited *exec.ExitError
		if err := probe.Run(); err == nil {
			return nil
		} else if !errors.As(err, &exited) && ctx.Err() == nil {
			return err
		}

		select {
		case <-s.ended:
			return errors.New("PostgreSQL does not take connections") // Stop reports the exit status
		case <-ctx.Done():
			return fmt.Errorf("PostgreSQL does not take connections: %w", ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// DSN returns a database's data source name. Database "postgres" always exists.
func (s *Server) DSN(database string) string {
	return fmt.Sprintf("host=%s user=assignkit dbname=%s", s.dir, database)
}

// Stop disconnects clients, stops the server and removes its folder. It returns
// an error if the server had already exited.
func (s *Server) Stop() error {
	var stopErr error
	if s.cmd != nil {
		stopErr = s.stop()
	}
	removeErr := os.RemoveAll(s.dir)
	return errors.Join(stopErr, removeErr)
}

// stop ends the server's process, and kills it if that takes too long.
func (s *Server) stop() error {
	if wait.Closed(s.ended) {
		return fmt.Errorf("PostgreSQL had ended before it was stopped: %s\n%s", s.cmd.ProcessState, s.log)
	}

	// SIGINT asks for PostgreSQL's fast shutdown, which does not wait for
	// clients.
	_ = s.cmd.Process.Signal(syscall.SIGINT) // the server may have just exited
	select {
	case <-s.ended:
		return nil
	case <-time.After(20 * time.Second):
		err := s.cmd.Process.Kill()
		<-s.ended
		return errors.Join(errors.New("PostgreSQL did not end, and was killed"), err)
	}
}
