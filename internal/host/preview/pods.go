package preview

import (
	"strconv"

	"github.com/assignkit/assignkit/strategy"
)

// Pods spreads members over n pods, named pod-1, pod-2 and so on, and returns
// the pod of each member id. The members take the pods in turn, in the order of
// the list. It returns nil if n is less than 1.
func Pods(members []strategy.Member, n int) map[string]string {
	if n < 1 {
		return nil
	}

	pods := make(map[string]string, len(members))
	for i := range members {
		pods[members[i].ID] = "pod-" + strconv.Itoa(i%n+1)
	}
	return pods
}
