package plugin

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/python"
)

// templates has a folder per language. The suffix .tmpl hides a file from Go's
// tools. Files that start with "#!" become executable.
//
//go:embed all:templates
var templates embed.FS

// module is the module that Go plugins import.
const module = "github.com/assignkit/assignkit"

// initOptions holds the flags and arguments.
type initOptions struct {
	io       *iostreams.Streams
	name     string
	language string
	dir      string // the project directory; the default is assignor-NAME
	replace  string
}

func newInit(io *iostreams.Streams) *cobra.Command {
	opts := &initOptions{io: io}
	cmd := &cobra.Command{
		Use:   "init NAME",
		Short: "Create a new plugin project, with a test",
		Long: `Create a plugin project in Go or Python. It contains a working assignor, a test
and a README with build instructions. Existing files are never overwritten.

assignkit is not a published module, so a Go project needs --replace with the
path of your clone, unless Go fetches assignkit from your own Git server. The
flag writes that path into go.mod, as an absolute path. To build on a machine
without the clone, run 'go mod vendor' first. That command works only if the
path has no spaces.`,
		Example: `  assignctl plugin init pinned --replace ../assignkit
  assignctl plugin init tenants --language python --dir plugins/tenants`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			opts.name = args[0]
			if err := opts.check(); err != nil {
				return err
			}
			return runInit(opts)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&opts.language, "language", "go", "the plugin's `LANGUAGE`: "+strings.Join(languages(), ", "))
	f.StringVar(&opts.dir, "dir", "", "create the project in `DIR` (default assignor-NAME)")
	f.StringVar(&opts.replace, "replace", "", "Go only: build against the assignkit source code in `DIR`")
	_ = cmd.RegisterFlagCompletionFunc("language",
		cobra.FixedCompletions(languages(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// languages lists the languages that have templates.
func languages() []string {
	entries, _ := templates.ReadDir("templates") // reading an embedded directory cannot fail
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names
}

func (o *initOptions) check() error {
	switch {
	case !pluginfile.ValidName(o.name):
		return cmdutil.Usage("invalid plugin name %q; use up to 63 lowercase letters and digits, with \"-\", \"_\" "+
			"or \".\" between them", o.name)
	case !slices.Contains(languages(), o.language):
		return cmdutil.Usage("--language %s: must be one of %s", o.language, strings.Join(languages(), ", "))
	case o.replace != "" && o.language != "go":
		return cmdutil.Usage("--replace applies only to Go plugins")
	}
	return nil
}

// values is the template data.
type values struct {
	Name    string // the plugin's name
	Version string // assignkit's version, or "" if the build has none
	Replace string // path for a replace directive, or ""
}

// replaceAdvice follows a Go project that was created without --replace. A
// build in a clean clone has a version too, so a version does not prove that Go
// can download the module.
const replaceAdvice = `
assignkit is not a published module. Unless Go fetches it from your own Git
server, first run this in the project, with your clone's absolute path for DIR:
  go mod edit -require ` + module + `@v0.0.0 \
    -replace ` + module + `=DIR
For a new project, --replace DIR does the same.
`

// runInit creates a plugin project from the templates, and lists its files.
func runInit(o *initOptions) error {
	data := values{Name: o.name, Version: moduleVersion()}
	if o.replace != "" {
		dir, err := filepath.Abs(o.replace)
		if err != nil {
			return err
		}
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
			return cmdutil.Usage("--replace %s: no Go module found: %w", o.replace, err)
		}
		data.Replace = filepath.ToSlash(dir)
		data.Version = "v0.0.0" // go.mod needs a version even for a replaced module
	}

	dir := cmp.Or(o.dir, pluginfile.FilePrefix+o.name)
	files, err := project(o.language, data)
	if err != nil {
		return err
	}
	if err := write(dir, files); err != nil {
		return err
	}

	text := fmt.Appendf(nil, "Created %s for the plugin %s:\n", output.Clean(dir), o.name)
	for _, f := range files {
		text = fmt.Appendf(text, "  %s\n", f.name)
	}
	text = append(text, "README.md explains how to build, test and lock it.\n"...)
	if o.language == "go" && o.replace == "" {
		text = append(text, replaceAdvice...)
	}
	_, err = o.io.Out.Write(text)
	return err
}

// A file is one generated project file.
type file struct {
	name string // slash-separated
	text []byte
}

// project renders a language's templates and returns the files, sorted by name.
func project(language string, v values) (files []file, err error) {
	root := path.Join("templates", language)
	err = fs.WalkDir(templates, root, func(at string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		source, err := templates.ReadFile(at)
		if err != nil {
			return err
		}
		t, err := template.New(at).Option("missingkey=error").Parse(string(source))
		if err != nil {
			return err
		}
		var b bytes.Buffer
		if err := t.Execute(&b, v); err != nil {
			return err
		}
		name := strings.TrimSuffix(strings.TrimPrefix(at, root+"/"), ".tmpl")
		files = append(files, file{strings.ReplaceAll(name, "NAME", v.Name), b.Bytes()})
		return nil
	})
	if err == nil && language == "python" {
		files, err = withModule(files)
	}
	return files, err
}

// withModule adds the files of the library that Python plugins import.
func withModule(files []file) ([]file, error) {
	err := fs.WalkDir(python.Files, ".", func(at string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := python.Files.ReadFile(at)
		files = append(files, file{at, text})
		return err
	})
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	return files, err
}

// write writes the files into a new or empty folder.
func write(dir string, files []file) error {
	switch entries, err := os.ReadDir(dir); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty; choose another directory with --dir", dir)
	}
	for _, f := range files {
		to := filepath.Join(dir, filepath.FromSlash(f.name))
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		mode := fs.FileMode(0o644)
		if bytes.HasPrefix(f.text, []byte("#!")) {
			mode = 0o755
		}
		if err := create(to, f.text, mode); err != nil {
			return err
		}
	}
	return nil
}

// create writes a new file. It fails if the file already exists.
func create(to string, text []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// moduleVersion returns this module's version, or "" if the build has none.
func moduleVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return requiredVersion(info)
}

// dryRunTag is the tag that release/build makes up for a dry run.
const dryRunTag = "v0.0.0-dryrun"

// requiredVersion returns the version by which Go finds a build's source, or "".
func requiredVersion(info *debug.BuildInfo) string {
	m := &info.Main
	for _, d := range info.Deps {
		if d.Path == module {
			m = d
		}
	}
	if m.Path != module || m.Replace != nil || !strings.HasPrefix(m.Version, "v") ||
		strings.Contains(m.Version, "+dirty") {
		return ""
	}
	if m.Version == dryRunTag {
		return pseudoVersion(info)
	}
	return m.Version
}

// pseudoVersion returns Go's name for a build's commit, or "" if it is unknown.
func pseudoVersion(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	committed, err := time.Parse(time.RFC3339, settings["vcs.time"])
	if err != nil {
		return ""
	}
	return fmt.Sprintf("v0.0.0-%s-%.12s", committed.UTC().Format("20060102150405"), settings["vcs.revision"])
}
