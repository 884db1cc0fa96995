package supervisor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// A description holds a plugin's response to Describe, or what the lock file
// expects of it.
type description struct {
	name         string // Kafka protocol name
	version      string
	protocol     strategy.Protocol
	onAssignment bool
	userData     bool
	signals      []string // sorted, without duplicates
	policy       policyDescription
}

// nameSize is the length to which a plugin's name and version are truncated.
// Valid names and versions are shorter.
const nameSize = 300

// decodeDescription converts a response. A plugin can send any bytes, so it
// limits the strings and makes them safe to print.
func decodeDescription(response *pluginproto.DescribeResponse) description {
	described := description{
		name:         logs.Printable(response.GetName(), nameSize),
		version:      logs.Printable(response.GetVersion(), nameSize),
		onAssignment: response.GetOnAssignment(),
		userData:     response.GetUserData(),
		policy:       decodePolicy(response),
	}
	if response.GetRebalanceProtocol() == pluginproto.RebalanceProtocol_REBALANCE_PROTOCOL_COOPERATIVE {
		described.protocol = strategy.ProtocolCooperative
	}

	// Keep one signal more than the limit, so that the check method can detect
	// a list that is too long.
	signals := response.GetSignals()
	for _, name := range signals[:min(len(signals), pluginfile.MaxSignals+1)] {
		described.signals = append(described.signals, logs.Printable(name, nameSize))
	}

	// Equal sets of signals must compare as equal.
	slices.Sort(described.signals)
	described.signals = slices.Compact(described.signals)
	return described
}

// check rejects a description that a lock file could not store.
func (d description) check() error {
	if err := pluginfile.CheckAssignorName(d.name); err != nil {
		return err
	}
	return pluginfile.CheckSignals(d.signals)
}

// equal compares all fields but the policy; see [policyDescription].
func (d description) equal(other description) bool {
	return d.name == other.name && d.version == other.version && d.protocol == other.protocol &&
		d.onAssignment == other.onAssignment && d.userData == other.userData && slices.Equal(d.signals, other.signals)
}

// checkDescription returns an error if a plugin's description is not the
// expected one.
func checkDescription(described, expected description) error {
	if described.equal(expected) {
		return nil
	}
	return fmt.Errorf("%w: the plugin reports %s, but the lock file has %s", pluginerr.ErrChanged, described, expected)
}

// String has the fields that equal compares, for the error of checkDescription.
func (d description) String() string {
	text := fmt.Sprintf("%q version %q, %s", d.name, d.version, d.protocol)
	if d.userData {
		text += ", with user data"
	}
	if d.onAssignment {
		text += ", with assignment notifications"
	}
	if len(d.signals) > 0 {
		text += ", with signals " + strings.Join(d.signals, ", ")
	}
	return text
}

// lockedDescription returns the description that a locked plugin must report.
func lockedDescription(p *pluginfile.Locked) description {
	expected := description{
		name: p.Assignor, version: p.Version, onAssignment: p.OnAssignment, userData: p.UserData, signals: p.Signals,
	}
	expected.policy.constraints = p.Constraints
	if p.Rebalance == strategy.ProtocolCooperative.String() {
		expected.protocol = strategy.ProtocolCooperative
	}
	return expected
}
