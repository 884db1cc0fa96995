//go:build !unix

package private

import "io"

type nothing struct{}

func (nothing) Close() error { return nil }

func hold(string) (io.Closer, error) { return nothing{}, nil }

func sweep(string) {}
