package source

import (
	"cmp"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/specs"
)

// Advise says how a group can switch to a strategy. own is the model of its
// present one, or nil.
func (o *Options) Advise(group *description.Group, own *OwnStrategy, spec string) []clients.Advice {
	// Most clients use range unless they are told otherwise.
	change := clients.Switch{
		From: "range-even", To: spec, Clients: group.Clients, Broker: group.Protocol == description.Consumer,
		Program: o.IO.Name,
	}

	if ours, isKafkas := specs.Ours(spec); isKafkas {
		change.To = ours
	}
	if change.To == "sticky?cooperative" {
		change.To = "sticky"
	}

	if own == nil {
		return change.Advise()
	}
	if own.IsSticky() && change.To == "sticky" { // a client has no parameters to set
		return nil
	}

	change.From = cmp.Or(migrateNames[own.Protocol], shellQuote(own.Spec))
	if client := clients.ByModel(own.Spec); client != "" && change.Clients == nil {
		change.Clients = []clients.Client{client}
	}
	return change.Advise()
}

// migrateNames maps the protocol names of other clients' assignors to their
// names in the command migrate.
var migrateNames = map[string]string{
	"range": "range-even", "roundrobin": "roundrobin", "sticky": "sticky", "cooperative-sticky": "cooperative-sticky",
}
