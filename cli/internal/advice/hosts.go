package advice

import (
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

// FillHosts says how members of any client can give each of a real group's
// hosts a partition, if a strategy leaves some idle in a step. It returns "" if
// it knows no way.
func FillHosts(group *description.Group, spec string, step *simulation.Step, hosts int) string {
	busy := 0
	for _, member := range step.Group.Members {
		if step.Assignment.Count(member.ID) > 0 {
			busy++
		}
	}
	if busy < hosts || !areAlike(step.Group) {
		return ""
	}

	// A group of no more members than are busy now has no idle one.
	text := "To use every host, run at most " + words.Count(busy/hosts, "member") + " on each"

	// These strategies serve members in the order of their IDs.
	if kind := kindOf(spec); kind != kafkaRange && kind != roundRobin || isBrokers(group) || mixesStatic(step.Group) {
		return text + "."
	}
	ids := "client"
	if group.Static > 0 {
		ids = "instance"
	}
	return text + ", or use " + ids + " IDs that do not sort by host, such as 1-HOST and 2-HOST."
}
