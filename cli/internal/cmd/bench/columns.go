package bench

import (
	"reflect"
	"strings"
)

// The CSV columns of a run and of a step. Scripts may select them by position,
// so a new column goes at the end.
var (
	totalColumns = []string{
		"workload", "strategy", "seed", "steps", "rounds", "follow_ups", "most_rounds", "voluntary",
		"voluntary_minimum", "excess", "forced", "placed", "disturbed", "max", "min", "skew", "cv", "regret",
		"regret_ratio", "bound", "topic_skew", "unassigned", "rack_misses", "misplaced", "stopped", "ns", "allocs",
		"bytes", "leader_rack_misses", "policy_balances", "policy_constrained", "policy_violations", "policy_max",
		"policy_min", "policy_skew", "policy_known", "policy_regret", "policy_regret_ratio",
		"policy_voluntary_minimum", "policy_excess", "policy_bound", "deploy_partitions", "deploy_moves",
		"deploy_moves_with_revisions", "deploy_cooperative_form", "fallbacks", "policy_split", "intended",
	}
	stepColumns = []string{
		"workload", "strategy", "seed", "step", "event", "at", "by", "members", "partitions", "unassigned", "max",
		"min", "mean", "skew", "cv", "jain", "regret", "regret_ratio", "bound", "topic_skew", "voluntary",
		"voluntary_minimum", "excess", "forced", "placed", "rack_misses", "misplaced", "moved", "rounds",
		"disturbed", "stopped", "ns", "allocs", "bytes", "leader_rack_misses", "policy_balances",
		"policy_constrained", "policy_violations", "policy_max", "policy_min", "policy_skew", "policy_known",
		"policy_regret", "policy_regret_ratio", "policy_voluntary_minimum", "policy_excess", "policy_bound",
		"fallback", "policy_split", "intended",
	}
)

// policyPrefix begins the names of a policy's own figures.
const policyPrefix = "policy_"

// fieldsOf flattens the struct that ptr points to. Its keys are the fields'
// JSON names, which also name columns and figures.
func fieldsOf(ptr any) map[string]reflect.Value {
	fields := map[string]reflect.Value{}
	addFields(fields, "", reflect.ValueOf(ptr).Elem())
	return fields
}

func addFields(fields map[string]reflect.Value, prefix string, v reflect.Value) {
	for field, value := range v.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case name == "policy":
			addFields(fields, policyPrefix, value)
		case value.Kind() == reflect.Struct:
			addFields(fields, prefix, value)
		default:
			fields[prefix+name] = value
		}
	}
}
