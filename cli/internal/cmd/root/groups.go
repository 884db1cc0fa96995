package root

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// tasks lists the groups of the main help and their commands, in order.
var tasks = []struct {
	id, title string
	commands  []string
}{
	{"preview", "Preview and compare assignments:", []string{
		"simulate", "bench", "explain", "replay", "migrate", "strategies",
	}},
	{"inspect", "Inspect a cluster:", []string{"group", "history", "coordinator"}},
	{"consume", "Run consumers:", []string{"consume", "demo", "run"}},
	{"extend", "Build and host assignors:", []string{"plugin", "assign", "serve"}},
	{"other", "Other commands:", []string{"help", "completion", "version"}},
}

// Cobra sorts commands by name. Turning that off would affect every command
// tree in the process, so the usage template reorders them instead.
func init() { cobra.AddTemplateFunc("commandsByTask", commandsByTask) }

// groupCommands puts root's commands into the groups of [tasks].
func groupCommands(root *cobra.Command) {
	for _, task := range tasks {
		root.AddGroup(&cobra.Group{ID: task.id, Title: task.title})
		for _, cmd := range root.Commands() {
			if slices.Contains(task.commands, cmd.Name()) {
				cmd.GroupID = task.id
			}
		}
	}
	root.SetHelpCommandGroupID("other") // Cobra adds this command when it runs
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), "$cmds := .Commands", "$cmds := commandsByTask .", 1))
}

// commandsByTask returns parent's commands in the order of its help.
func commandsByTask(parent *cobra.Command) []*cobra.Command {
	if parent.HasParent() {
		return parent.Commands()
	}
	var order []string
	for _, task := range tasks {
		order = append(order, task.commands...)
	}
	return slices.SortedStableFunc(slices.Values(parent.Commands()), func(a, b *cobra.Command) int {
		return slices.Index(order, a.Name()) - slices.Index(order, b.Name())
	})
}
