package describe

import (
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Trait returns the traits of the outermost layer of a for which has is true,
// as [strategy.As] finds an interface. They are zero if there is none.
func Trait(a strategy.Assignor, has func(call.Traits) bool) call.Traits {
	for depth := 0; a != nil && depth < maxDepth; a, depth = unwrap(a), depth+1 {
		if traits := call.TraitsOf(a); has(traits) {
			return traits
		}
	}
	return call.Traits{}
}

// PluginOf returns the plugin that a is or wraps, or nil.
func PluginOf(a strategy.Assignor) call.Plugin {
	return Trait(a, func(t call.Traits) bool { return t.Plugin != nil }).Plugin
}

// RunsOnBroker reports whether a models an assignor of KIP-848.
func RunsOnBroker(a strategy.Assignor) bool {
	return Trait(a, func(t call.Traits) bool { return t.RunsOnBroker }).RunsOnBroker
}

// LogTo replaces the loggers of the built-in types in an assignor.
func LogTo(a strategy.Assignor, logger *slog.Logger) {
	for _, link := range Assignor(a).Links {
		for _, part := range link.parts {
			if logTo := call.TraitsOf(part).LogTo; logTo != nil {
				logTo(logger)
			}
		}
	}
}

// Plugins returns the plugins that the link uses.
func (l *Link) Plugins() (list []call.Plugin) {
	for _, part := range l.parts {
		if p := call.TraitsOf(part).Plugin; p != nil && !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}

// Plugins returns the plugins of all links.
func (c *Chain) Plugins() (list []call.Plugin) {
	for _, link := range c.Links {
		list = append(list, link.Plugins()...)
	}
	return list
}

// A Source is a part of a chain whose policy can change.
type Source struct {
	strategy.Versioned
	Link   int
	Policy call.Policy // nil if only the latest version can be used
	Plugin call.Plugin // may be nil
}

// Sources returns the parts whose policy can change. The caller must not modify
// the list.
func (c *Chain) Sources() []Source { return c.sources() }

// findSources lists the versioned parts of each link: rules files and plugins,
// of which a host can keep using an older version, and the application's
// [strategy.Versioned] types. A wrapper that embeds a rules file or a plugin
// looks like both, and must not make it count twice.
func (c *Chain) findSources() (list []Source) {
	for i, link := range c.Links {
		var seen []call.Policy
		for _, part := range link.parts {
			traits := call.TraitsOf(part)
			if own, ok := part.(strategy.Versioned); ok && !isInherited(own, traits.Policy) {
				list = append(list, Source{Versioned: own, Link: i})
			}

			// A wrapper that embeds a rules file has its traits too.
			if policy := traits.Policy; policy != nil && !slices.Contains(seen, policy) {
				seen = append(seen, policy)
				list = append(list, Source{Versioned: policy, Link: i, Policy: policy, Plugin: traits.Plugin})
			}
		}
	}
	return list
}

// isInherited reports whether own only reports the version of a built-in
// policy, which may be nil. Go does not say whether a wrapper overrides a
// method, so only the results can tell.
func isInherited(own strategy.Versioned, policy call.Policy) bool {
	if policy == nil {
		return false
	}

	// The policy is read before and after, as its file may change in between.
	var version string
	before, _, _ := policy.PolicyVersion()
	err := guard.Call(func() error {
		version, _, _ = own.PolicyVersion()
		return nil
	})
	after, _, _ := policy.PolicyVersion()
	return err == nil && (version == before || version == after)
}

// CanChange reports whether the policy of an assignor or its fallbacks can
// change.
func CanChange(a strategy.Assignor) bool { return len(Assignor(a).Sources()) > 0 }
