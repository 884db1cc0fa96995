//go:build !unix

package private

import "io"

func hold(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func sweep(string) {}
