// Package describe finds out what an assignor consists of, through every
// wrapper and fallback. No host inspects an assignor's type by itself, so
// wrappers work in any order.
//
// # Terms
//
//   - A fallback is a [strategy.FallbackAssignor]. It tries First, then each of
//     Then, and finally a built-in last resort. Fallbacks may be nested.
//   - A link is one of the assignors that the fallbacks try.
//   - A link's route lists its position in each fallback around it.
package describe
