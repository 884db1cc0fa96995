package protosim

import (
	"cmp"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// receive passes an assignment to the member's assignor.
func (p *process) receive(a *membership.Assigned) {
	if !p.c.hooks.Exist() {
		return
	}
	// The assignment of classic.bootstrap does not come from the assignor.
	if p.c.owners == nil {
		err := p.c.hooks.Receive(p.c.ctx, &p.spec, a.Generation, strategy.ByTopic(a.Partitions), a.UserData)
		p.c.err = cmp.Or(p.c.err, err)
	}
	p.c.after(0, p.sendUserData)
}

// sendUserData gives the state machine the user data for its next join.
func (p *process) sendUserData() {
	if p.gone || !p.c.hooks.Exist() {
		return
	}
	data, err := p.c.hooks.UserData(p.c.ctx, &p.spec)
	p.c.err = cmp.Or(p.c.err, err)
	p.step(membership.UserData{ByName: map[string][]byte{p.c.format.Name: data}})
}
