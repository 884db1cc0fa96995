package plugin

import (
	"path/filepath"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginfile"
)

// A build is a plugin's executable for one platform.
type build struct{ path, platform, sum string }

func readBuild(path string) (build, error) {
	platform, sum, err := pluginfile.Sum(path)
	return build{path, platform, sum}, err
}

// readBuilds returns the builds that run here first, because the others need
// their lock entries.
func readBuilds(paths []string) ([]build, error) {
	var local, foreign []build
	for _, path := range paths {
		b, err := readBuild(path)
		if err != nil {
			return nil, err
		}

		if b.runsHere() {
			local = append(local, b)
		} else {
			foreign = append(foreign, b)
		}
	}
	return append(local, foreign...), nil
}

func (b build) runsHere() bool {
	return b.platform == pluginfile.Platform() || b.platform == pluginfile.AnyPlatform
}

// isListed reports whether a lock file has the build's checksum for its plugin
// and platform.
func (b build) isListed(l *pluginfile.Lock) bool {
	p, ok := l.Find(nameOf(b.path))
	return ok && p.SHA256[b.platform] == b.sum
}

// isPluginPath reports whether a file is named like a plugin's executable.
func isPluginPath(path string) bool {
	return strings.HasPrefix(filepath.Base(path), pluginfile.FilePrefix)
}
