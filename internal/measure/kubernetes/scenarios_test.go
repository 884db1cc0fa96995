package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestPlan(t *testing.T) {
	for _, c := range []struct {
		args     string
		controls bool
		want     string
	}{
		{"restart", true, "[restart restart/plain restart/franz]"},
		{"restart restart/franz restart", false, "[restart restart/franz]"},
		{"statefulset/static", true, "[statefulset/static]"},
		{"bad-retries", false, "[bad-retries bad-retries/plain]"},
	} {
		got, err := plan(strings.Fields(c.args), c.controls)
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, %v; want %s", c.args, got, err, c.want)
		}
	}
}

func TestAllSetupsFitTheManual(t *testing.T) {
	setups, err := plan([]string{"all"}, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir("../../..")
	page, err := readPage(setups)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range setups {
		manifest, err := s.manifest(page)
		if err != nil {
			t.Fatal(err)
		}
		has := func(text string) bool { return strings.Contains(string(manifest), text) }
		if has(revisionVariable) != (s.control != plain && !s.statefulSet) ||
			has("ASSIGNKIT_INSTANCE_ID") != (s.control == static) || has("StatefulSet") != s.statefulSet {
			t.Errorf("%s has the manifest %s, want the changes of its setup", s, manifest)
		}
	}
}

func TestReadmeNamesAllScenariosAndFigures(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, sc := range scenarios {
		names = append(names, sc.name)
	}
	for _, c := range columns {
		names = append(names, c.title)
	}
	for _, name := range names {
		if !strings.Contains(string(readme), "`"+name+"`") {
			t.Errorf("README.md lacks `%s`, want it described", name)
		}
	}
}
