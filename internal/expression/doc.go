// Package expression compiles and runs expr-lang/expr expressions safely. A
// malicious or mistaken expression cannot hang the program, crash it or exhaust
// its memory. The package provides limits, type checks and error positions.
// Callers define the variables and interpret the results.
//
// # Limits
//
// An expression has at most MaxSource bytes, MaxNesting levels of brackets and
// maxNodes nodes. It may call only the builtins listed by [Builtins], and a
// few more loops. Each remaining source of unbounded work has its own limit:
//
//   - Loops such as all, filter and map cost one step per element. An
//     [Evaluator] checks its budget and its context at every step.
//   - Concatenation yields at most maxText bytes. No builtin lengthens text.
//   - Lists and maps contain only scalars or literals. This rules out nested
//     lists with shared elements, which take exponential time to compare.
//   - A range must follow "in" and have literal bounds.
//   - A "matches" pattern must be a literal, and small when compiled.
//
// Outside loops, the work is therefore bounded by the length of the expression
// and of the caller's strings.
//
// The limits are added at compile time, because expr cannot be cancelled or
// given a budget. A process for each rule would add a round trip to each
// evaluation.
package expression
