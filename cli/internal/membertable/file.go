package membertable

import (
	"bytes"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/internal/limited"
)

const maxFile = 1 << 20

// AddFlag adds --member-table to a command.
func AddFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "member-table", "",
		"give labels and capacities to members by instance ID or rack, as `FILE` says; see 'help serve'")
}

// A File is a member table that can be reloaded from disk. It is not safe for
// concurrent use.
type File struct {
	*Table // the last version that was valid

	path string // "" if the table cannot be reloaded
	text []byte // the contents from which Table was parsed
}

// Open reads a member table. An empty path gives an empty table.
func Open(path string) (*File, error) {
	f := &File{path: path}
	if err := f.Reload(); err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		f.path = "" // a pipe can be read only once
	}
	return f, nil
}

// Reload reads the file again. After an error, the table is unchanged.
func (f *File) Reload() error {
	if f.path == "" {
		return nil
	}
	text, err := limited.ReadFile(f.path, maxFile)
	if err != nil {
		return fmt.Errorf("member table: %w", err)
	}
	if f.Table != nil && bytes.Equal(text, f.text) {
		return nil
	}
	t, err := Parse(f.path, text)
	if err == nil {
		f.Table, f.text = t, text
	}
	return err
}
