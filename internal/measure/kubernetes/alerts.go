package main

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"
)

const (
	// haste is how many times shorter the alerts' times are in an experiment.
	haste = 5
	// outageDelay is a delay that must fire an alert, after 7.5 minutes at full length.
	outageDelay = 90 * time.Second
)

// These match a rule's durations, and its thresholds, such as "5 * 60".
var (
	ruleDuration = regexp.MustCompile(`(\[|offset |for: |interval: )(\d+)([smhd])\b`)
	ruleMinute   = regexp.MustCompile(` \* 60\b`)
)

var unitSeconds = map[string]int{"s": 1, "m": 60, "h": 60 * 60, "d": 24 * 60 * 60}

// hasten shortens all times in a file of rules.
func hasten(rules string) string {
	rules = ruleDuration.ReplaceAllStringFunc(rules, func(match string) string {
		parts := ruleDuration.FindStringSubmatch(match)
		n, _ := strconv.Atoi(parts[2]) // it has only digits
		return fmt.Sprintf("%s%ds", parts[1], n*unitSeconds[parts[3]]/haste)
	})
	return ruleMinute.ReplaceAllString(rules, fmt.Sprint(" * ", 60/haste))
}

// readAlerts notes the alerts of the whole experiment, including its start.
func (t *experiment) readAlerts(ctx context.Context) (err error) {
	if t.control != franz {
		t.result.alerts, err = t.cluster.FiredAlerts(ctx, t.namespace)
	}
	return err
}
