package consumer

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// The environment variables that [FromEnvironment] reads.
const (
	rackVariable     = "ASSIGNKIT_RACK"
	labelsVariable   = "ASSIGNKIT_LABELS"
	capacityVariable = "ASSIGNKIT_CAPACITY"
	instanceVariable = "ASSIGNKIT_INSTANCE_ID"
	revisionVariable = "ASSIGNKIT_REVISION"
)

// FromEnvironment sets fields of cfg from environment variables:
//
//   - Rack from ASSIGNKIT_RACK.
//   - Labels from ASSIGNKIT_LABELS, as in zone=north,tier=gold. These labels
//     replace all existing ones. Spaces around keys and values are ignored. A
//     label cannot contain a comma, and a key cannot contain "=".
//   - Capacity from ASSIGNKIT_CAPACITY, which must be 1 or more.
//   - InstanceID from ASSIGNKIT_INSTANCE_ID.
//   - Revision from ASSIGNKIT_REVISION, without spaces around it.
//
// An unset or empty variable leaves its field alone. If a variable is invalid, the
// error names it and cfg is unchanged. Nothing else in this package reads the
// environment.
func FromEnvironment(cfg *Config) error {
	own := *cfg
	var errs []error
	if rack := os.Getenv(rackVariable); rack != "" {
		own.Rack = rack
	}
	if id := os.Getenv(instanceVariable); id != "" {
		own.InstanceID = id
	}
	if revision := strings.TrimSpace(os.Getenv(revisionVariable)); revision != "" {
		own.Revision = revision
		if err := checkRevision(revision); err != nil {
			errs = append(errs, fmt.Errorf("%w; check %s", err, revisionVariable))
		}
	}
	if text := os.Getenv(labelsVariable); text != "" {
		var err error
		if own.Labels, err = parseLabels(text); err != nil {
			errs = append(errs, fmt.Errorf("consumer: %s is %q: %w", labelsVariable, text, err))
		}
	}
	if text := os.Getenv(capacityVariable); text != "" {
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil || n < 1 || checkDescription(nil, int32(n)) != nil {
			errs = append(errs, fmt.Errorf("consumer: %s is %q; it must be a number, 1 or more", capacityVariable,
				text))
		}
		own.Capacity = int32(n)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	*cfg = own
	return nil
}

func parseLabels(text string) (map[string]string, error) {
	labels := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(part, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		_, twice := labels[key]
		switch {
		case !ok || key == "":
			return nil, fmt.Errorf("%q is not KEY=VALUE", strings.TrimSpace(part))
		case twice:
			return nil, fmt.Errorf("%q is set twice", key)
		}
		labels[key] = value
	}
	return labels, checkDescription(labels, 0)
}
