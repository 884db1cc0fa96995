package supervisor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/process"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// An image is one version of a plugin's executable. The file is copied to a
// private folder when that version first starts, and processes run the copy. So
// replacing the file cannot change what runs after its checksum was verified.
// An upgrade creates a new image. An image is safe for concurrent use.
type image struct {
	cfg         Config
	path        string             // path of the original executable
	entry       *pluginfile.Locked // the lock file entry to verify against; nil if there is none
	environment []string           // the application's environment variables that the plugin receives

	mu     sync.Mutex
	copied string // path of the private copy; "" before the first start
	sum    []byte // SHA-256 of the copy when it was made

	describedMu sync.Mutex   // guards the description; mu is unsuitable because it is held during file I/O
	described   *description // nil until the plugin's description is known

	// Guarded by the supervisor's mutex.
	current     *instance // the process that gets new calls, or nil
	starting    *attempt  // the start in progress, or nil
	restarting  bool      // the loop of restartLater runs
	backoff     backoff   // delays the restart
	hookBackoff backoff   // delays hooks after their timeouts
	cause       error     // the most recent failure
}

// lockedImage returns an image whose executable must match entry.
func lockedImage(cfg Config, path string, entry *pluginfile.Locked) *image {
	described := lockedDescription(entry)
	return &image{cfg: cfg, path: path, entry: entry, environment: entry.Environment, described: &described}
}

// launch returns the parameters for starting a verified private copy of the
// executable. It stops copying the file when ctx ends.
func (i *image) launch(ctx context.Context) (*process.Launch, error) {
	i.mu.Lock()
	defer i.mu.Unlock()

	// A restart reuses the copy, as the original may be a later version by now.
	if !i.intact() {
		i.dropCopy()
		copied, sum, err := i.cfg.Private.Copy(ctx, i.path, i.entry)
		if err != nil {
			return nil, err
		}
		i.copied, i.sum = copied, sum
	}

	dir, err := i.cfg.Private.SocketDir()
	if err != nil {
		return nil, err
	}

	// The plugin inherits only the listed variables, and so cannot read the
	// application's credentials from its environment.
	params := &process.Launch{Path: i.copied, Dir: dir, Memory: i.cfg.Memory, Timeout: i.cfg.StartTimeout}
	for _, name := range i.environment {
		if value, ok := os.LookupEnv(name); ok {
			params.Env = append(params.Env, name+"="+value)
		}
	}
	return params, nil
}

// check returns an error if a process's description differs from the lock file,
// by which applications have already named and configured the assignor. For a
// plugin without a lock file entry, it compares with the first process's
// description. If they match, it keeps the process's description.
func (i *image) check(r *pluginproto.DescribeResponse) error {
	described := decodeDescription(r)

	i.describedMu.Lock()
	defer i.describedMu.Unlock()
	i.described = cmp.Or(i.described, &described)
	err := checkDescription(described, *i.described)
	if err == nil {
		i.described = &described // the lock file records only part of the policy
	}
	return err
}

// description returns the plugin's description, if known.
func (i *image) description() description {
	i.describedMu.Lock()
	defer i.describedMu.Unlock()
	if i.described == nil {
		return description{}
	}
	return *i.described
}

// drop removes the private copy. Call it once no process runs the copy.
func (i *image) drop() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.dropCopy()
}

// dropCopy removes the copy. The caller holds i.mu.
func (i *image) dropCopy() {
	if i.copied != "" {
		_ = os.RemoveAll(filepath.Dir(i.copied))
		i.copied = ""
	}
}

// intact reports whether the copy exists and is unchanged. A temp file cleaner
// may remove it, and the plugin can modify it. The caller holds i.mu.
func (i *image) intact() bool {
	if i.copied == "" {
		return false
	}

	f, err := pluginfile.OpenExecutable(i.copied)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // the file is only read

	// The plugin may have made the file huge, so read no more than a valid one
	// has.
	hash := sha256.New()
	_, err = io.Copy(hash, io.LimitReader(f, pluginfile.MaxExecutable))
	return err == nil && bytes.Equal(hash.Sum(nil), i.sum)
}

// identity returns the platform and the hexadecimal SHA-256 of the private
// copy, for a lock file entry. It fails if the plugin has modified that copy,
// whose checksum would then not be the original's.
func (i *image) identity() (platform, sum string, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.intact() {
		return "", "", fmt.Errorf("%w: the plugin modified or removed the private copy of its executable while it ran",
			pluginerr.ErrChanged)
	}
	return pluginfile.Sum(i.copied)
}
