package plugin

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginfile"
	host "github.com/assignkit/assignkit/plugin"
)

// state returns "ok", or a short label for why a plugin cannot run.
func state(f pluginfile.Found) string {
	switch {
	case f.Err == nil:
		return "ok"
	case errors.Is(f.Err, host.ErrNotLocked) && f.Locked != nil:
		return "not for this platform"
	case errors.Is(f.Err, host.ErrNotLocked):
		return "not locked"
	case errors.Is(f.Err, host.ErrNotFound):
		return "missing"
	case errors.Is(f.Err, host.ErrChanged):
		return "changed"
	case errors.Is(f.Err, host.ErrUnsafe):
		return "unsafe"
	}
	return "unreadable"
}

// reason returns why a plugin cannot run, or "" if it can.
func reason(f pluginfile.Found) string {
	if f.Err == nil {
		return ""
	}
	return f.Err.Error()
}

func platforms(p *pluginfile.Locked) string {
	return strings.Join(slices.Sorted(maps.Keys(p.SHA256)), ", ")
}
