package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/internal/suggest"
)

// configPath returns the path of the profile file.
func (o *Options) configPath() (string, error) {
	if o.file != "" {
		return o.file, nil
	}
	dir := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		var err error
		dir, err = os.UserConfigDir()
		if err != nil {
			return "", fmt.Errorf("%w; give the profile file with --config", err)
		}
	}
	return filepath.Join(dir, "assignkit", "config.yaml"), nil
}

// readProfile returns the settings of the selected profile. If none is
// selected, it returns empty settings without reading the file.
func (o *Options) readProfile() (settings, error) {
	name := cmp.Or(o.profile, os.Getenv("ASSIGNKIT_PROFILE"))
	if name == "" {
		if o.file != "" {
			return settings{}, cmdutil.Usage("--config requires --profile, to select one of the file's profiles")
		}
		return settings{}, nil
	}

	path, err := o.configPath()
	if err != nil {
		return settings{}, err
	}
	profiles, err := readConfig(path)
	if errors.Is(err, fs.ErrNotExist) {
		return settings{}, fmt.Errorf("profile %s: the file %s does not exist; give another with --config", name, path)
	}
	if err != nil {
		return settings{}, err
	}

	profile, ok := profiles[name]
	if !ok {
		all := names(profiles)
		if near := suggest.Nearest(name, all); near != "" {
			return settings{}, fmt.Errorf("%s: no profile %q; did you mean %s?", path, name, near)
		}
		return settings{}, fmt.Errorf("%s: no profile %q; available profiles: %s", path, name, strings.Join(all, ", "))
	}
	return profile, nil
}

func names(profiles map[string]settings) []string { return slices.Sorted(maps.Keys(profiles)) }

// maxConfig limits the size of the profile file.
const maxConfig = 1 << 20

// A configFile parses a YAML file of connection profiles. It rejects unknown or
// duplicate keys, wrong types and a second YAML document, and reports their
// position in the file. Errors never quote a value, which could be a misplaced
// password.
type configFile struct {
	strictyaml.Reader
	path string
	dir  string // the base of relative paths
}

var configFormat = strictyaml.Format{Name: "a file of profiles", Keys: []string{"profiles"}}

// readConfig reads all profiles of a file.
func readConfig(path string) (map[string]settings, error) {
	text, err := plaintext.ReadFile(path, maxConfig)
	if err != nil {
		return nil, err
	}
	return (&configFile{path: path, dir: filepath.Dir(path)}).read(text)
}

func (c *configFile) read(text []byte) (map[string]settings, error) {
	c.Fail = c.fail
	root, err := c.Load(text)
	if err != nil {
		return nil, err
	} else if root == nil {
		return nil, fmt.Errorf("%s: the file is empty; expected a \"profiles\" key", c.path)
	}
	if err := c.CheckFormat(root, configFormat); err != nil {
		return nil, err
	}

	profiles := map[string]settings{}
	err = c.mapping(root, "the file", keys{
		"profiles": func(n *yaml.Node) error {
			return c.each(n, "profiles", func(key, value *yaml.Node) error {
				if key.Value == "" {
					return c.At(key, "a profile has no name")
				}
				p, err := c.profile(value)
				profiles[key.Value] = p
				return err
			})
		},
	})
	return profiles, err
}

func (c *configFile) profile(n *yaml.Node) (settings, error) {
	var s settings
	err := c.mapping(n, "a profile", keys{
		"brokers": func(n *yaml.Node) error { return c.brokers(n, &s) },
		"tls":     func(n *yaml.Node) error { return c.tls(n, &s) },
		"sasl": func(n *yaml.Node) error {
			return c.mapping(n, "sasl", keys{
				"mechanism":     c.checked(s.setMechanism),
				"user":          c.text(&s.user),
				"password_file": c.file(&s.passwordFile),
				"token_file":    c.file(&s.tokenFile),
				"password": func(n *yaml.Node) error {
					return c.At(n, "passwords are not allowed in this file; use password_file, or set "+
						"ASSIGNKIT_SASL_PASSWORD")
				},
			})
		},
		"timeout":       c.checked(s.setTimeout),
		"kafka_version": c.checked(s.setVersion),
	})
	return s, err
}

// brokers parses a list of addresses or a single address.
func (c *configFile) brokers(n *yaml.Node, s *settings) error {
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	var list []string
	for _, item := range items {
		if err := c.checked(func(text string) error { list = append(list, text); return nil })(item); err != nil {
			return err
		}
	}
	var err error
	s.brokers, err = addresses(strings.Join(list, ","))
	if err != nil {
		return c.At(n, "%w", err)
	}
	return nil
}

// tls parses the value of a profile's "tls" key, which is a boolean or a
// mapping.
func (c *configFile) tls(n *yaml.Node, s *settings) error {
	if n.Kind == yaml.ScalarNode {
		return c.yesNo(&s.tls)(n)
	}
	s.tls = new(true)
	return c.mapping(n, "tls", keys{
		"ca":          c.file(&s.tlsCA),
		"cert":        c.file(&s.tlsCert),
		"key":         c.file(&s.tlsKey),
		"server_name": c.text(&s.tlsServerName),
		"insecure":    c.yesNo(&s.tlsInsecure),
	})
}

// keys maps each key to the parser of its value.
type keys map[string]func(*yaml.Node) error

// mapping parses a mapping and rejects unknown keys.
func (c *configFile) mapping(n *yaml.Node, what string, known keys) error {
	return c.each(n, what, func(key, value *yaml.Node) error {
		take, ok := known[key.Value]
		if !ok {
			all := slices.DeleteFunc(slices.Sorted(maps.Keys(known)), func(name string) bool { return name == "password" })
			if near := suggest.Nearest(key.Value, all); near != "" {
				return c.At(key, "%s has no key %q; did you mean %s?", what, key.Value, near)
			}
			// Do not quote the key: it may be "password=...".
			return c.At(key, "unknown key in %s; valid keys: %s", what, strings.Join(all, ", "))
		}
		return take(value)
	})
}

// each passes every key and value of a YAML mapping to the callback, and joins
// the errors.
func (c *configFile) each(n *yaml.Node, what string, take func(key, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode {
		return c.At(n, "%s must be a mapping, not %s", what, strictyaml.Kind(n))
	}
	var errs []error
	err := c.Each(n, func(key, value *yaml.Node) error {
		errs = append(errs, take(key, value))
		return nil
	})
	return errors.Join(append(errs, err)...)
}

// checked returns a parser that passes a YAML scalar's text to the given
// function.
func (c *configFile) checked(set func(string) error) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		if n.Kind != yaml.ScalarNode || n.ShortTag() == "!!null" {
			return c.At(n, "must be a string, not %s", strictyaml.Kind(n))
		}
		if err := set(n.Value); err != nil {
			return c.At(n, "%w", err)
		}
		return nil
	}
}

func (c *configFile) text(to *string) func(*yaml.Node) error {
	return c.checked(func(text string) error { *to = text; return nil })
}

func (c *configFile) file(to *string) func(*yaml.Node) error {
	return c.checked(func(text string) error {
		*to = text
		if text != "" && !filepath.IsAbs(text) {
			*to = filepath.Join(c.dir, text)
		}
		return nil
	})
}

func (c *configFile) yesNo(to **bool) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		var b bool
		if n.ShortTag() != "!!bool" || n.Decode(&b) != nil {
			return c.At(n, "must be true or false, not %s", strictyaml.Kind(n))
		}
		*to = &b
		return nil
	}
}

func (c *configFile) fail(line, column int, format string, args ...any) error {
	return fmt.Errorf("%s:%d:%d: %w", c.path, max(1, line), max(1, column), fmt.Errorf(format, args...))
}
