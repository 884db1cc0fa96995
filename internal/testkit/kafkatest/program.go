package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
)

// Run is [Start] for a program that is not a test. It starts a cluster, calls
// do, and stops the cluster. It returns the error of do, or the one that would
// have ended a test.
func Run(ctx context.Context, config Config, do func(*Cluster) error) (err error) {
	s := &shim{ctx: ctx}
	defer s.end()
	defer func() {
		switch p := recover().(type) {
		case nil:
		case fatal:
			err = p.err
		default:
			panic(p)
		}
	}()
	return do(Start(s, config))
}

// A shim implements [testing.TB] outside a test. A fatal error causes a panic
// with a value of type [fatal]. Methods that a cluster does not need are not
// implemented, and panic too.
type shim struct {
	testing.TB
	ctx      context.Context
	failed   bool
	cleanups []func()
}

type fatal struct{ err error }

func (s *shim) Helper()                  {}
func (s *shim) Context() context.Context { return s.ctx }
func (s *shim) Cleanup(f func())         { s.cleanups = append(s.cleanups, f) }
func (s *shim) Failed() bool             { return s.failed }

func (s *shim) TempDir() string {
	dir, err := os.MkdirTemp("", "kafkatest-*")
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func (s *shim) Fatal(args ...any) {
	s.failed = true
	panic(fatal{errors.New(fmt.Sprint(args...))})
}

func (s *shim) Fatalf(format string, args ...any) { s.Fatal(fmt.Sprintf(format, args...)) }

// Errorf and Logf are called after the brokers have stopped.
func (s *shim) Errorf(format string, args ...any) {
	s.failed = true
	s.Logf(format, args...)
}

func (s *shim) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func (s *shim) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}
