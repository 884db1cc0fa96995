package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmd/root"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// secretFiles holds files that no command reads. Each @ stands for a secret.
var secretFiles = map[string]string{
	"client.properties": "sasl.password=@\nsasl.jaas.config=PlainLoginModule required password=\"@\";\n",
	"twice.properties":  "key=@: x\nkey=@: x\n",
	"password":          "@\n",
	"words":             "@ @ @ 3 4 5\n@ 1 2 3 4 5 6\n",
	"shell.env":         "export TOKEN=@\nDB=postgres://u:@\n",
	"key.pem":           "-----BEGIN PRIVATE KEY-----\n@\n-----END PRIVATE KEY-----\n",
	"secret.yaml":       "apiVersion: v1\nkind: Secret\nstringData:\n  password: @\n",
	"keys.yaml":         "@: @\n",
	"common.yaml":       "name: [@]\nversion: @\ngroup: [@]\n@: @\n",
	"list.yaml":         "- @\n- @: x\n",
	"damaged.yaml":      "- f(@ #@)\n]\n",
	"tag.yaml":          "!@ *@\n",
	"credentials.json":  "{\n \"type\": \"@\",\n \"private_key\": \"@\"\n}\n",
	"keys.jsonl":        "{\"@\":\"@\",\"@\":\"@\"}\n{\"@\xe9\":1}\n",
	"versioned.json":    `{"v":"@","version":"@","id":"@","kind":"@"}`,
	"damaged.json":      "{@}\n",
	"list.json":         `["@"]`,
	"credentials.ini":   "[@]\nkey = @\n",
	"users.csv":         "user,@\nu,@\n",
	"keystore":          "\x00\x01@\x02",
	"error.log":         "Error: bad password @\n",
	"service.log":       "[2026-01-01 00:00:00,000] INFO group g password=@\n",
}

// Both secrets have the same length, and no character in common.
var secrets = [2]string{"hunter2", "MAGICK7"}

// fileReaders lists command lines that read the file @ in another way than by a
// flag. The file is also their standard input.
var fileReaders = []string{
	"simulate @", "simulate -", "explain --topic a:0 @", "explain --topic a:0 -", "replay @", "replay -",
	"assign -s range @", "assign -s range", "serve -s range", "history g --broker-log -", "history g --trace -",
	"simulate --import -", "simulate --trace -", "bench -w @", "bench -w -", "plugin verify @",
	"simulate --topics a=2 --members 2 -s rules:@", "simulate --topics a=2 --members 2 -s plugin:p?lock=@",
}

// flagArguments holds what each command needs before it reads a flag's file.
var flagArguments = map[string]string{
	"explain": "--topic a:0", "history": "g", "coordinator": "g", "consume": "g --topics t", "serve": "-s range",
	"group describe": "g", "group reassign": "g", "group remove-member": "g --list",
	"plugin test": "p", "plugin lock": "assignor-p",
}

// flagCompanions holds the flags without which another flag has no effect.
var flagCompanions = map[string]string{
	"config":             "--profile p",
	"tls-ca":             "--brokers CLUSTER",
	"tls-cert":           "--brokers CLUSTER --tls-key @",
	"tls-key":            "--brokers CLUSTER --tls-cert @",
	"sasl-password-file": "--brokers CLUSTER --tls-ca @ --sasl PLAIN --sasl-user u",
	"sasl-token-file":    "--brokers CLUSTER --tls-ca @ --sasl OAUTHBEARER",
}

// flagReaders returns a command line for each flag that reads a file, so that a
// new flag is tested without a change here.
func flagReaders(parent *cobra.Command) (lines []string) {
	for _, cmd := range parent.Commands() {
		name := strings.TrimPrefix(cmd.CommandPath(), "assignctl ")
		connects := cmd.Flags().Lookup("brokers") != nil
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			placeholder, usage := pflag.UnquoteUsage(f)
			if placeholder != "FILE" || strings.Contains(usage, "write ") || strings.HasPrefix(usage, "append ") {
				return
			}

			words := []string{name, flagArguments[name], "--" + f.Name, "@", flagCompanions[f.Name]}
			live := flagCompanions[f.Name] != "" || f.Name == "command-config"
			switch {
			case live && slices.Contains([]string{"simulate", "explain", "bench"}, name):
				words = append(words, "--group g")
			case f.Name == "member-table" && connects && name != "serve":
				words = append(words, "--brokers CLUSTER")
				if !strings.HasPrefix(name, "group ") {
					words = append(words, "--group g")
				}
			}
			lines = append(lines, strings.Join(words, " "))
		})
		lines = append(lines, flagReaders(cmd)...)
	}
	return lines
}

// An output that differs between two secrets quotes a part of them.
func TestErrorsQuoteNoFileOfAnotherKind(t *testing.T) {
	t.Setenv("ASSIGNKIT_BROKERS", "")
	t.Setenv("ASSIGNKIT_PROFILE", "")
	t.Chdir(t.TempDir())
	commands := root.NewCommand(&iostreams.Streams{Name: "assignctl"})
	cluster := embeddedtest.Start(t, embedded.Options{})

	for _, line := range slices.Concat(fileReaders, flagReaders(commands)) {
		t.Run(strings.Join(strings.Fields(line), " "), func(t *testing.T) {
			tune.Sample(t)
			line := strings.ReplaceAll(line, "CLUSTER", cluster.Addrs()[0])
			named := false
			for name, content := range secretFiles {
				first := runWithFile(t, line, name, strings.ReplaceAll(content, "@", secrets[0]))
				second := runWithFile(t, line, name, strings.ReplaceAll(content, "@", secrets[1]))

				if first != second {
					t.Errorf("%s gives\n%sand\n%swant the same for both secrets", name, first, second)
				}
				named = named || strings.Contains(first, name) || !strings.Contains(line, "@")
			}

			// This test must not pass because a command line is wrong.
			if !named && !strings.HasPrefix(line, "assign ") {
				t.Errorf("no output names the file, want it to be read; output: %s", runWithFile(t, line, "f", "x"))
			}
		})
	}
}

// runWithFile returns all that a command line prints for a file.
func runWithFile(t *testing.T, line, name, content string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	path := "." + string(filepath.Separator) + name

	var out bytes.Buffer
	args := strings.Fields(strings.ReplaceAll(line, "@", path))
	Main(t.Context(), args, Streams{In: strings.NewReader(content), Out: &out, Err: &out})
	return out.String()
}
