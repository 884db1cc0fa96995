//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// programs builds each program when a row first needs it.
type programs struct {
	root  string // the clone
	dir   string
	built map[string]string
}

func newPrograms(ctx context.Context, dir string) (*programs, error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return nil, fmt.Errorf("finding the clone; run this program inside it: %w", err)
	}
	p := &programs{root: strings.TrimSpace(string(root)), dir: dir, built: map[string]string{}}
	return p, p.run(ctx, p.root, "go", "build", "-o", p.path("assignctl"), "./cmd/assignctl")
}

func (p *programs) path(parts ...string) string { return filepath.Join(p.dir, filepath.Join(parts...)) }

func (p *programs) run(ctx context.Context, dir string, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(p.root, "plugin", "python"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// once returns what build has returned for the name, and calls it if necessary.
func (p *programs) once(name string, build func() (string, error)) (string, error) {
	var err error
	if p.built[name] == "" {
		p.built[name], err = build()
	}
	return p.built[name], err
}

// scaffold returns the folder of a new project from "assignctl plugin init".
func (p *programs) scaffold(ctx context.Context, language string) (string, error) {
	dir := p.path("scaffold-" + language)
	return p.once(dir, func() (string, error) {
		if err := os.RemoveAll(dir); err != nil {
			return "", err
		}
		return dir, p.run(ctx, p.dir, p.path("assignctl"), "plugin", "init", "scaffold", "--language", language,
			"--dir", dir)
	})
}

// withRecipes returns an assignctl that also has the manual's Go recipes, and
// the code of the Go scaffold.
func (p *programs) withRecipes(ctx context.Context) (string, error) {
	program := p.path("assignctl-recipes")
	return p.once(program, func() (string, error) {
		dir, err := p.scaffold(ctx, "go")
		if err != nil {
			return "", err
		}
		recipes, err := os.ReadFile(filepath.Join(p.root, "internal", "measure", "bounds", "testdata", "recipes.go"))
		if err != nil {
			return "", err
		}
		plugin, err := os.ReadFile(filepath.Join(dir, "main.go"))
		if err != nil {
			return "", err
		}

		// Files that are named to the compiler use the clone's module.
		build := []string{"go", "build", "-o", program, filepath.Join(dir, "assignor.go")}
		for name, source := range map[string][]byte{
			"recipes.go": recipes,
			"plugin.go":  bytes.Replace(plugin, []byte("func main()"), []byte("func _()"), 1),
		} {
			build = append(build, filepath.Join(dir, name))
			if err := os.WriteFile(filepath.Join(dir, name), source, 0o600); err != nil {
				return "", err
			}
		}
		return program, p.run(ctx, p.root, build...)
	})
}

// plugin builds and locks a plugin, and returns its specification. The name is
// a folder of examples/plugins, go-scaffold or python-scaffold.
func (p *programs) plugin(ctx context.Context, name string) (string, error) {
	program := p.path("plugins", name, "assignor-"+name)
	return p.once(program, func() (string, error) {
		source := filepath.Join(p.root, "examples", "plugins", name)
		files := []string{source}
		if language, ok := strings.CutSuffix(name, "-scaffold"); ok {
			var err error
			source, err = p.scaffold(ctx, language)
			if err != nil {
				return "", err
			}
			files = []string{filepath.Join(source, "main.go"), filepath.Join(source, "assignor.go")}
		}

		err := os.RemoveAll(filepath.Dir(program))
		if err != nil {
			return "", err
		}
		if isPython(source) {
			err = p.run(ctx, source, "python3", "-B", "-m", "assignkit_plugin.build", program)
		} else {
			err = p.run(ctx, p.root, append([]string{"go", "build", "-o", program}, files...)...)
		}
		if err != nil {
			return "", err
		}

		// On a busy machine, the default timeout could end a call that is within
		// its bound.
		spec := fmt.Sprintf("plugin:%s?timeout=60000&lock=%s", name, p.path("plugins", name, "assignors.lock"))
		return spec, p.run(ctx, p.dir, p.path("assignctl"), "plugin", "lock", "--env", "PATH", "--start-timeout", "1m",
			program)
	})
}

func isPython(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "__main__.py"))
	return err == nil
}

// classPath builds the jar and its driver, and returns Java's class path.
func (p *programs) classPath(ctx context.Context) (string, error) {
	return p.once("jar", func() (string, error) {
		source, err := os.ReadFile(filepath.Join(p.root, "internal", "measure", "bounds", "driver", "Rebalance.java"))
		if err != nil {
			return "", err
		}
		compiled, path, err := kafkatest.Compile(ctx, "Rebalance.java", source)
		defer func() { _ = os.RemoveAll(compiled) }()
		if err != nil {
			return "", err
		}

		classes := p.path("classes")
		path = strings.Replace(path, compiled, classes, 1)
		path += ":" + filepath.Join(p.root, "java", "target", "assignkit-assignor.jar")
		return path, cmp.Or(os.RemoveAll(classes), os.CopyFS(classes, os.DirFS(compiled)),
			p.run(ctx, p.root, "mvn", "-B", "-q", "-f", "java/pom.xml", "-Dmaven.test.skip", "package"))
	})
}
