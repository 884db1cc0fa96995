package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const project = "github.com/assignkit/assignkit"

// A module is the go command's JSON description of a module.
type module struct{ Path, Version, Dir string }

// A dependency is a third-party module.
type dependency struct {
	module
	user string          // the first part of this repository found to use the module
	dirs map[string]bool // folders whose licence files apply, across packages and versions
}

// dependencies maps module paths to dependencies.
type dependencies map[string]*dependency

// add records that a folder of module m is used. The licence files that apply
// are those in this folder and in its parents, up to the module root.
func (deps dependencies) add(m module, dir, user string) {
	if m.Path == "" || strings.HasPrefix(m.Path+"/", project+"/") {
		return
	}
	if deps[m.Path] == nil {
		deps[m.Path] = &dependency{module: m, user: user, dirs: map[string]bool{}}
	}
	for ; m.Dir != "" && strings.HasPrefix(dir, m.Dir); dir = filepath.Dir(dir) {
		deps[m.Path].dirs[dir] = true
	}
}

// addLinked adds the modules linked into assignctl on any release platform.
func (deps dependencies) addLinked(root string) error {
	for _, system := range []string{"linux", "darwin", "windows"} {
		packages, err := goJSON[struct {
			Dir    string
			Module module
		}](root, []string{"GOOS=" + system, "GOARCH=amd64", "CGO_ENABLED=0"}, "list", "-deps", "-json=Dir,Module", "./cmd/assignctl")
		if err != nil {
			return err
		}
		for _, p := range packages {
			deps.add(p.Module, p.Dir, "assignctl")
		}
	}
	return nil
}

// addRequired adds the modules that any go.mod in the repository requires.
func (deps dependencies) addRequired(root string) error {
	if err := deps.addModule(root, "root module"); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(root), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		// "assignctl plugin init" may have created assignor-* folders in the
		// working tree.
		if name := e.Name(); e.IsDir() && (name[0] == '.' || name == "testdata" || name == "node_modules" || strings.HasPrefix(path, "assignor-")) {
			return fs.SkipDir
		}
		if dir, ok := strings.CutSuffix(path, "/go.mod"); ok {
			return deps.addModule(filepath.Join(root, dir), dir)
		}
		return nil
	})
}

func (deps dependencies) addModule(dir, user string) error {
	modules, err := goJSON[module](dir, nil, "mod", "download", "-json")
	for _, m := range modules {
		deps.add(m, m.Dir, user)
	}
	return err
}

// goJSON runs the go command and decodes the values that it prints.
func goJSON[T any](dir string, env []string, args ...string) (values []T, err error) {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	for in := json.NewDecoder(bytes.NewReader(out)); err == nil && in.More(); {
		var v T
		err = in.Decode(&v)
		values = append(values, v)
	}
	if err != nil {
		return nil, fmt.Errorf("go %s in %s: %w", strings.Join(args, " "), dir, err)
	}
	return values, nil
}
