package adapter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/host/diagnose"
)

// log logs the result and its warnings. It omits assignor failures, which the
// FallbackAssignor has already logged.
func (r *Result) log() {
	log := r.host.Logger().With("group", r.Group.Name, "generation", r.Group.Generation, "assignor", r.host.name)
	if r.Version != "" {
		log = log.With("policy", r.Version)
	}

	if len(r.Missing) > 0 {
		log.Warn(diagnose.MissingMessage, "inputs", r.Missing)
	}
	if u := diagnose.UnassignedOf(r.Group, &r.Assignment, r.suspects); len(u.Partitions) > 0 {
		log.Warn(diagnose.UnassignedMessage, u.LogArgs()...)
	}
	if r.Split.Units > 0 {
		log.Warn(diagnose.SplitMessage, r.Split.LogArgs()...)
	}

	log.Info("assigned the group", "members", len(r.Group.Members), "fallbacks", len(r.Failures), "took", r.Took)
}

// Warning joins the warnings that [Host.Assign] logged into one line. It
// returns "" if there were none.
func (r *Result) Warning() string {
	list := slices.Clone(r.Problems)
	for _, f := range r.Failures {
		list = append(list,
			fmt.Sprintf("assignor %s failed (%s: %v), so %s was tried", f.Assignor, f.Cause, f.Err, f.Next))
	}

	unassigned := diagnose.UnassignedOf(r.Group, &r.Assignment, r.suspects)
	list = append(list, diagnose.MissingWarning(r.Missing), unassigned.Warning(), r.Split.Warning())
	return strings.Join(slices.DeleteFunc(list, func(s string) bool { return s == "" }), "; ")
}
