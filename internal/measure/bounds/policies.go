//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// A policy is a way to decide an assignment. Its name begins with its kind:
// "rules:", "recipe:", "plugin:", or nothing for a built-in assignor.
type policy struct {
	name     string
	rules    string // the text of a rules file
	pairwise bool   // its work goes by members times partitions
}

// resolve returns the assignctl that has the policy, and its specification.
func (p policy) resolve(ctx context.Context, built *programs) (program, spec string, err error) {
	program, spec = built.path("assignctl"), p.name
	switch kind, name, _ := strings.Cut(p.name, ":"); kind {
	case "rules":
		spec = "rules:" + built.path(name+".yaml")
		err = os.WriteFile(built.path(name+".yaml"), []byte(p.rules), 0o600)
	case "recipe":
		program, err = built.withRecipes(ctx)
	case "plugin":
		spec, err = built.plugin(ctx, name)
	}
	return program, spec, err
}

var pairwiseRule = regexp.MustCompile(`(?m)^(eligible|prefer):`)

func rulesPolicy(name, text string) policy {
	return policy{name: "rules:" + name, rules: text, pairwise: pairwiseRule.MatchString(text)}
}

var (
	rulesInPage  = regexp.MustCompile("(?s)```yaml\n((?:#[^\n]*\n)?name: ([a-z-]+)\n.*?)```")
	exportedName = regexp.MustCompile(`(?m)^(?:var|type) ([A-Z]\w*)`)
)

// allPolicies returns the built-in assignors, the scaffolds, and the recipes
// that it finds in the clone.
func allPolicies(root string) ([]policy, error) {
	var list []policy
	for _, name := range strategy.Names() {
		if definition, _ := strategy.Lookup(name); definition.Argument == "" {
			list = append(list, policy{name: name})
		}
	}
	for _, option := range []string{"cooperative", "tolerance=2", "host=host", "locality", "per_topic"} {
		list = append(list, policy{name: "sticky?" + option})
	}
	for _, name := range []string{
		"recipe:modulo", "recipe:GoldOnly-load", "recipe:GoldOnly-function", "recipe:scaffold",
		"plugin:go-scaffold", "plugin:python-scaffold", "plugin:labels", "plugin:lag", "plugin:tenants",
	} {
		list = append(list, policy{name: name, pairwise: true})
	}

	for _, source := range []struct {
		pattern string
		add     func(file, text string)
	}{
		{"examples/rules/*.yaml", func(file, text string) {
			if !strings.HasSuffix(file, ".scenario.yaml") {
				list = append(list, rulesPolicy(strings.TrimSuffix(file, ".yaml"), text))
			}
		}},
		{"docs/assign/*.md", func(_, text string) {
			for _, match := range rulesInPage.FindAllStringSubmatch(text, -1) {
				list = append(list, rulesPolicy(match[2], match[1]))
			}
		}},
		{"examples/assignors/*.go", func(_, text string) {
			for _, match := range exportedName.FindAllStringSubmatch(text, -1) {
				list = append(list, policy{name: "recipe:" + match[1], pairwise: true})
			}
		}},
	} {
		before := len(list)
		files, err := filepath.Glob(filepath.Join(root, source.pattern))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			source.add(filepath.Base(file), string(text))
		}
		if len(list) == before {
			return nil, fmt.Errorf("found no recipe in %s", source.pattern)
		}
	}
	return list, nil
}
