package source

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func parseFlag(flag string) error {
	var options Options
	cmd := &cobra.Command{}
	options.AddGroupFlags(cmd)
	options.AddEventFlags(cmd)
	return cmd.ParseFlags([]string{flag})
}

func TestShorthandIsRefusedWithTheFlagsForm(t *testing.T) {
	tests := []struct {
		name          string
		flags, values []string
		want          string
	}{
		{
			name:   "topics",
			flags:  []string{"topics", "create", "grow"},
			values: []string{"t{1..3}=1", "a=1,2*t=1", "t*2=1", "t1..t2=1", "t[1-2].dlq=1", "订单=1", `"t,u=1"`},
			want:   "as in t1=8,t2=8",
		},
		{
			name:  "members",
			flags: []string{"members", "join"},
			values: []string{
				"3x5", "3 * 5,rack=a", "2×3", "2*pod", "３", "a,3x5", "9999x9999", "pod-0..pod-2", "pod-08..10:rack=a",
				"pod-{0..2},rack=a,b", "pod-{a,b}", "pod-[0-2]", "pod-*", "a b", "c;d", "e,lable.app/name=x",
				"a,3", "a,label.p=0,1,b,label.p=2", "3\u200b", "a；b",
			},
			want: "as in a,b,rack=x",
		},
		{
			name:   "subscriptions",
			flags:  []string{"members", "set"},
			values: []string{"a:topics=t{1..3}"},
			want:   "as in topics=orders+payments",
		},
		{
			name:   "full-width separators",
			flags:  []string{"topics", "members", "join", "leave", "deploy"},
			values: []string{"a，b=1", "a、b", "a＝1", "a:rack=x，b"},
			want:   "full-width separator",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			for _, flag := range test.flags {
				for _, value := range test.values {
					err := parseFlag("--" + flag + "=" + value)
					if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "\n") {
						t.Errorf("--%s %s gives the error %v, want one line with %q", flag, value, err, test.want)
					}
				}
			}
		})
	}
}

func TestOrdinaryAndQuotedNamesAreAccepted(t *testing.T) {
	flags := []string{
		`--topics=orders.v2=3,3x5=2,t1-8=1,"t1..t2=1"`,
		"--members=web-3x5,3x5-web,0x10,10.0.0.1,10.0.0.2:9092,[::1]:80,pod-0.svc,成员",
		"--members=1,2,3",
		`--members="3x4","a b","7"`,
		`--members=a,"label.city=北京，上海"`,
		"--join=a,label.size=3x5,label.p=0..2,label.q=2*t",
		"--leave=pod-[0-2],3*pod,3x5,pod-*",
		"--delete=t*2",
	}
	for _, flag := range flags {
		if err := parseFlag(flag); err != nil {
			t.Errorf("%s gives the error %v, want none", flag, err)
		}
	}
}
