package embeddedtest

import (
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// rerunName names the parent test whose subtests use the consumer protocol.
const rerunName = "TestConsumerProtocol"

// Rerun runs tests again, as subtests of TestConsumerProtocol. Their members
// must take the group protocol from [Protocol].
func Rerun(t *testing.T, tests ...func(*testing.T)) {
	t.Helper()
	if t.Name() != rerunName {
		t.Fatal("Rerun must be called by", rerunName)
	}
	for _, test := range tests {
		name := path.Ext(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name())
		t.Run(strings.TrimPrefix(name, ".Test"), func(t *testing.T) {
			tune.Sample(t)
			test(t)
		})
	}
}

// Protocol returns "consumer" for the tests that [Rerun] runs, and otherwise "".
func Protocol(t testing.TB) string {
	if strings.HasPrefix(t.Name(), rerunName+"/") {
		return "consumer"
	}
	return ""
}
