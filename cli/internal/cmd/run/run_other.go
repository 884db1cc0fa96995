//go:build !unix

package run

import (
	"fmt"

	"github.com/assignkit/assignkit/consumer/sentinel"
)

func run(*options) error { return fmt.Errorf("run: %w", sentinel.ErrUnsupported) }
