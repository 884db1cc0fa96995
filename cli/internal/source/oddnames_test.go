package source

import (
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// parseFlags returns the options that flags give, and the warnings.
func parseFlags(args ...string) (Options, string, error) {
	streams, _, warnings := iostreams.Test("")
	options := Options{IO: streams}
	cmd := &cobra.Command{}
	options.AddGroupFlags(cmd)
	options.AddEventFlags(cmd)

	err := cmd.ParseFlags(args)
	options.IO = nil
	return options, warnings.String(), err
}

// expand returns the arguments that bash makes of a command line.
func expand(t *testing.T, line string) []string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\n' `+line).Output()
	if err != nil {
		t.Fatalf("bash fails on %s: %v, want no error", line, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
}

// The spelling in a warning, pasted into bash, gives what the user meant.
func TestSuggestedSpellingWorks(t *testing.T) {
	tests := []struct{ flag, value, meant string }{
		{"topics", "t{1..3}=10", "--topics t1=10,t2=10,t3=10"},
		{"topics", "a=1, 2*t = 10", "--topics a=1,t1=10,t2=10"},
		{"topics", "t*2=10", "--topics t1=10,t2=10"},
		{"topics", "t1..t2=10", "--topics t1=10,t2=10"},
		{"topics", "t[1-2].dlq=10", "--topics t1.dlq=10,t2.dlq=10"},
		{"topics", "a，b=10", "--topics a=10,b=10"},
		{"create", "t{1..3}=10", "--create t1=10,t2=10,t3=10"},
		{"create", "9*t=2", "--create t1=2,t2=2,t3=2,t4=2,t5=2,t6=2,t7=2,t8=2,t9=2"},
		{"grow", "t{1..2}=+1", "--grow t1=+1,t2=+1"},
		{"delete", "t1..2", "--delete t1,t2"},
		{"members", "3x5", "--members 15 --pods 3"},
		{"members", "3 * 5,rack=a", "--members 15,rack=a --pods 3"},
		{"members", "３", "--members 3"},
		{"members", "pod-0..pod-2", "--members pod-0,pod-1,pod-2"},
		{"members", "pod-{0..2},rack=a,b", "--members pod-0,pod-1,pod-2,rack=a,b"},
		{"members", "pod-08..10:rack=a", "--members pod-08,pod-09,pod-10,rack=a"},
		{"members", "a,o'n {1..9},rack=x", `--members "a$(printf ",o'n %s" {1..9}),rack=x"`},
		{"members", `a，b,"label.p=0,1，2"`, `--members 'a,b,"label.p=0,1，2"'`},
		{"members", "a， b、c", "--members a,b,c"},
		{"members", "3，rack＝a", "--members 3,rack=a"},
		{"members", "a,rack=x，b", "--members a,rack=x,b"},
		{"join", "2×3", "--join 6"},
		{"join", "2*pod", "--join pod1,pod2"},
		{"leave", "pod-{0..1}", "--leave pod-0,pod-1"},
		{"restart", "a，b-*", "--restart 'a,b-*'"},
		{"deploy", "p0..p1，surge＝2", "--deploy p0,p1,surge=2"},
		{"set", "p0..p1:rack=a,capacity=2", "--set p0:rack=a,capacity=2 --set p1:rack=a,capacity=2"},
		{"set", "a，b:rack=x", "--set a:rack=x --set b:rack=x"},
		{"set", "a:rack=x，uptime＝1m", "--set a:rack=x,uptime=1m"},
	}
	for _, test := range tests {
		t.Run(test.flag+" "+test.value, func(t *testing.T) {
			_, warning, err := parseFlags("--"+test.flag, test.value)
			_, spelling, found := strings.Cut(warning, ":\n  --")
			if err != nil || !found {
				t.Fatalf("got %q and the error %v, want a warning with a spelling", warning, err)
			}

			got, warning, err := parseFlags(expand(t, "--"+spelling)...)
			if err != nil || strings.Contains(warning, "did you mean") {
				t.Fatalf("--%s gives %q and the error %v, want neither", spelling, warning, err)
			}

			want, _, err := parseFlags(expand(t, test.meant)...)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("--%s gives %+v, want %+v (error: %v)", spelling, got, want, err)
			}
		})
	}
}

func TestOddNameWithoutSpelling(t *testing.T) {
	values := []string{
		"pod-{a,b}", "a..c", "a1..b3", "pod-{3..1}", "pod-*", "a,3x5", "p{1..99999999999999999999}", "p{1..99999}",
		"9999x9999", "p1,p{1..2}", "p{1..2},instance=x", "p{1..2}-{1..2}", "a，a",
	}
	for _, value := range values {
		_, warning, err := parseFlags("--members", value)
		if err != nil || !strings.Contains(warning, "taken as the name") || strings.Contains(warning, "did you mean") {
			t.Errorf("--members %s gives %q and the error %v, want a warning without a spelling", value, warning, err)
		}
	}
}

func TestOrdinaryNamesGetNoWarning(t *testing.T) {
	flags := []string{
		"--topics=orders.v2=3,3x5=2,t1-8=1,订单=2",
		"--members=web-3x5,3x5-web,0x10,10.0.0.1,10.0.0.2:9092,[::1]:80,pod-0.svc,成员",
		"--members=a,label.city=北京，上海",
		`--members=a,"label.p=0，x=1"`,
		"--join=a,label.size=3x5,label.p=0..2,label.q=2*t",
		"--leave=pod-[0-2],3*pod,3x5,pod-*",
		"--delete=t*2",
	}
	for _, flag := range flags {
		_, warning, err := parseFlags(flag)
		if err != nil || warning != "" {
			t.Errorf("%s gives %q and the error %v, want neither", flag, warning, err)
		}
	}
}

func TestErrorNamesFullWidthCharacter(t *testing.T) {
	const comma, equals = `"，" is a full-width character, not ","`, `"＝" is a full-width character, not "="`
	tests := []struct{ flag, want string }{
		{"--topics=a=1，b=2", comma},
		{"--topics=a＝1", equals},
		{"--create=a＝1", equals},
		{"--grow=a=2，b=2", comma},
		{"--members=a,capacity=1，b", comma},
		{"--join=2,rack＝a,capacity=x", equals},
		{"--deploy=a,surge=1，max-unavailable=1", comma},
		{"--set=a：rack=x", `"：" is a full-width character, not ":"`},
	}
	for _, test := range tests {
		_, _, err := parseFlags(test.flag)
		if err == nil || strings.Count(err.Error(), test.want) != 1 {
			t.Errorf("%s gives the error %v, want %s once", test.flag, err, test.want)
		}
	}
}
