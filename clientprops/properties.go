package clientprops

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding/charmap"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/lazy"
)

// maxFile limits the bytes read from a file, so that a wrong path, such as a
// device, cannot exhaust memory.
const maxFile = 16 << 20

// Properties holds the settings of a Java client by name, secrets included.
type Properties map[string]string

var (
	lineEnd     = lazy.Regexp(`[ \t]*(\r\n|\r|\n|\z)`)
	surrogates  = lazy.Regexp(`\\u(?i:d[89ab][0-9a-f]{2})\\u(?i:d[c-f][0-9a-f]{2})`)
	settingName = lazy.Regexp(`^(acks|retries|bootstrap-servers?|[a-z]+(\.[a-z0-9]+)+)$`)
	listItem    = lazy.Regexp(`[^,\s]+`)
	listener    = lazy.Regexp(`^[\w-]+://`)
)

// Read parses a properties file in UTF-8, ISO 8859-1 or, with a byte order
// mark, UTF-16. Like Kafka, it trims the space around values.
//
// In keys, keywords and addresses, it reads Unicode spaces as spaces and skips
// invisible characters. Credentials keep them; see [Properties.Warnings].
func Read(path string) (Properties, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}

	if !utf8.Valid(text) {
		text, _ = charmap.ISO8859_1.NewDecoder().Bytes(text) // cannot fail: ISO 8859-1 defines every byte
	}

	// Trim the line ends, because a space after a backslash would break a
	// continued line.
	text = lineEnd().ReplaceAll(text, []byte("\n"))
	text = keepBackslashes(text)
	text = cleanSyntax(text)

	// Decode escaped UTF-16 surrogate pairs here, because the properties parser
	// would decode each half separately.
	text = surrogates().ReplaceAllFunc(text, func(pair []byte) []byte {
		var char string
		_ = json.Unmarshal(fmt.Appendf(nil, `"%s"`, pair), &char) // the pattern admits only valid JSON
		return []byte(char)
	})

	// Java's properties files do not expand ${name}.
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	text = append(text, '\n')
	parsed, err := loader.LoadBytes(text)
	if err != nil {
		return nil, fmt.Errorf(`%s: %w; write a backslash as \\, or use / in paths`, path, err)
	}

	// Almost any text parses as properties, so check that this is the right
	// kind of file.
	if parsed.Len() > 0 && !slices.ContainsFunc(parsed.Keys(), settingName().MatchString) {
		return nil, fmt.Errorf("%s has no Kafka client settings, such as security.protocol=SASL_SSL", path)
	}

	settings := Properties{}
	for key, value := range parsed.Map() {
		settings[key] = cleanValue(key, value)
	}
	return settings, nil
}

// Brokers returns the addresses in bootstrap.servers or metadata.broker.list,
// without prefixes such as SASL_SSL://. It ignores a comment after them.
func (p Properties) Brokers() []string {
	list, _, _ := strings.Cut(p.withJavaNames()["bootstrap.servers"], "#")
	brokers := listItem().FindAllString(list, -1)
	for i, addr := range brokers {
		brokers[i] = listener().ReplaceAllString(addr, "")
	}
	return brokers
}

// under returns the settings that begin with prefix, without that prefix.
func (p Properties) under(prefix string) Properties {
	found := Properties{}
	for key, value := range p {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			found[name] = value
		}
	}
	return found
}

// readText reads a text file, without the space around it.
func readText(path string) ([]byte, error) {
	text, err := plaintext.ReadFile(path, maxFile)
	return bytes.TrimSpace(text), err
}
