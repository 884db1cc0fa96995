package clientprops_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/clientprops"
)

func TestPastedCharacters(t *testing.T) {
	// A ~ stands for the character, and a _ for one that must be a space.
	const common = "~\n~# it's a comment \\\n~bootstrap.servers~=~a:1,~b:2,\\~\n~c:3~\n" +
		"~security.protocol~:~SSL~\nsecurity.protocol_SASL\\u005fSSL\n~client.id~=~app~\n"
	files := map[string]string{
		"Java": common + "sasl.mechanism=~PLAIN~\n~sasl.jaas.config~=~PlainLoginModule_required_\\~\n" +
			"~~username~=~u_/* it's */~\\\n~password~=~\"p~\\\\\\\\\\\n~q\"~;~\n",
		"librdkafka": common + "~sasl.mechanisms~=~PLAIN\n~sasl.username~=u\n~sasl.password~=p~\\~q\n",
	}
	for _, c := range []struct{ written, space, read string }{
		{"\u00a0", "\u00a0", "\u00a0"},
		{"\xa0", "\xa0", "\u00a0"}, // ISO 8859-1
		{"\u2003", "\u202f", "\u2003"},
		{"\u3000", "\u3000", "\u3000"},
		{"\u200b", " ", "\u200b"},
		{"\u200e", " ", "\u200e"},
		{"\ufeff", " ", "\ufeff"},
		{"\xad", " ", "\u00ad"},
	} {
		for dialect, text := range files {
			t.Run(fmt.Sprintf("%s/%x", dialect, c.written), func(t *testing.T) {
				text := strings.NewReplacer("~", c.written, "_", c.space).Replace(text)
				brokers, config, err := clientprops.Load(write(t, text))
				if err != nil {
					t.Fatal(err)
				}
				got := slices.Concat(brokers, []string{config.ClientID, config.Net.SASL.User, config.Net.SASL.Password})
				want := []string{"a:1", "b:2", "c:3", "app", "u", "p" + c.read + `\` + c.read + "q"}
				if !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

func TestPastedCharactersInNames(t *testing.T) {
	text := strings.NewReplacer(".", ".\u200b", "Login", "\u00adLogin", "_", "_\u2060").Replace(plain)
	if got := load(t, text+"user\u00adname=u password=p;").Net.SASL.User; got != "u" {
		t.Errorf("got user %q", got)
	}
}

func TestPastedCredentialsAreKept(t *testing.T) {
	const jaas, librdkafka = plain + "username=u password=", saslSSL + "sasl.mechanisms=PLAIN\nsasl.username=u\n"
	for _, c := range []struct{ format, password, warning string }{
		{jaas + `"%s";`, "\u00a0my-secret\u00a0", "Unicode space"},
		{jaas + `%s;`, "my-secret\u00a0word", "Unicode space"},
		{jaas + `'%s';`, "my-secret\u200b", "invisible"},
		{jaas + `%s;`, "my\u200d-secret", "invisible"},
		{jaas + `"%s";`, "a=“my-secret”", ""},
		{jaas + `%s;`, "it’s-à-secret", ""},
		{librdkafka + "sasl.password=%s", "\u200bmy-secret\\\u200b", "invisible"},
		{librdkafka + "sasl.password=%s", "“my-secret”", "typographic quote"},
	} {
		p := must(clientprops.Read(write(t, fmt.Sprintf(c.format, c.password))))
		if got := must(p.Config()).Net.SASL.Password; got != c.password {
			t.Errorf("got %q, want %q", got, c.password)
		}
		got := strings.Join(p.Warnings(), "\n")
		if !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") || strings.Contains(got, "-secret") {
			t.Errorf("%q: got warning %q, want %q", c.password, got, c.warning)
		}
	}
}

func TestPastedMistakesAreNamed(t *testing.T) {
	for _, text := range []string{
		plain + `username=“u” password=“my-secret”;`,
		plain + `username=u password=‘my-secret’;`,
		plain + `username=u password=„my-secret“;`,
		plain + `username=u password="my-secret”;`,
		plain + `username="u” password=“my-secret";`,
		plain + `username="u” password="my-secret";`,
		plain + "username=u password=\xab\xa0my-secret\xa0\xbb;",
		plain + "username=u password=\x93my-secret\x94;", // Windows-1252
		saslSSL + "sasl.jaas.config=“PlainLoginModule required username=u password=my-secret;”",
		saslSSL + "sasl.mechanism=“PLAIN”",
		"security.protocol=“SSL”",
	} {
		refused(t, text, "typographic quotes")
	}
	refused(t, plain+"username=u password=my-secret\u00a0word!;", "no-break space")
	refused(t, saslSSL+"sasl.jaas.config=PlainLoginModule\u200brequired;", "invisible")
	refused(t, saslSSL+"sasl.mechanism=SCRAM\u2011SHA\u2011256", "typographic dash")
	refused(t, saslSSL+"sasl.mechanism=ＰＬＡＩＮ", "not ASCII")
}

func TestTextAfterAKeywordIsNamed(t *testing.T) {
	const login = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p #1\n"
	for _, setting := range []string{
		"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "isolation.level=read_committed",
		"ssl.truststore.type=PEM", "ssl.enabled.protocols=TLSv1.2, TLSv1.3", "ssl.endpoint.identification.algorithm=",
	} {
		for _, comment := range []string{" # secret", "#secret", "\t! secret", " // secret"} {
			_, _, err := clientprops.Load(write(t, login+setting+comment))

			key, _, _ := strings.Cut(setting, "=")
			want := "more text follows the value of " + key + "; a comment needs a line of its own"
			if err == nil || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("Load with %q = %v, want %q", setting+comment, err, want)
			}
		}
	}
}

func TestCommentAfterBrokersIsNoAddress(t *testing.T) {
	got := clientprops.Properties{"bootstrap.servers": "a:1, b:2 # was c:3"}.Brokers()

	if want := []string{"a:1", "b:2"}; !slices.Equal(got, want) {
		t.Errorf("Brokers() = %q, want %q", got, want)
	}
}
