package saramagroup_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestWarningsAboutHandOver(t *testing.T) {
	for name, c := range map[string]struct {
		options          saramagroup.Options
		skipped, bridged int
	}{
		"as Sarama":        {},
		"HandOver":         {options: saramagroup.Options{HandOver: true}, skipped: 1},
		"HandOverOnCancel": {options: saramagroup.Options{HandOver: true, HandOverOnCancel: true}},
		"Bridge":           {options: saramagroup.Options{HandOver: true, Bridge: true}, bridged: 2},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			r := newSimulation(t, c.options, 2)
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			g := r.group("a")
			done := r.keepConsuming(ctx, g, &handler{})
			r.start("b", &handler{})
			time.Sleep(15 * time.Second)
			cancel()
			<-done
			r.must(g.Close())
			log := r.log.String()
			r.equal("lines about eager assignors", strings.Count(log, "eager"), 0)
			r.equal("lines about Bridge", strings.Count(log, "Bridge turns hand-over off"), c.bridged)
			r.equal("skipped hand-overs", strings.Count(log, "hand-over skipped"), c.skipped)
			r.equal("lines with the fix", strings.Count(log, "Options.HandOverOnCancel"), c.skipped)
		})
	}
}
