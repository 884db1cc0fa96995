package strategy

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// A Definition describes a registered assignor: its documentation, its
// parameters and its constructor.
type Definition struct {
	Summary string // a one-line description, shown in lists of strategies
	// Argument is a placeholder for the text after the colon in a
	// specification, such as "FILE". It is "" if the assignor takes no
	// argument.
	Argument   string
	Parameters []Parameter // the parameters allowed after the question mark

	// New creates an assignor. [Parse] calls New each time, after checking the
	// specification against Argument and Parameters. Calls may be concurrent.
	// The caller of Parse closes the assignor.
	New func(s Spec) (Assignor, error)
}

// A Parameter describes an option that a specification may set.
type Parameter struct {
	Name    string
	Summary string
	Kind    Kind
	Default string   // the default value, shown in listings
	Values  []string // the allowed values, for KindChoice
}

// A Kind is the kind of value that a [Parameter] takes.
type Kind uint8

// The kinds of parameter value.
const (
	KindText   Kind = iota // any non-empty text
	KindInt                // an integer from 0 to 2^31-1
	KindBool               // true or false; a parameter without a value is true
	KindChoice             // one of Parameter.Values
)

// String returns the kind's display name, for lists of parameters.
func (k Kind) String() string {
	switch k {
	case KindInt:
		return "number"
	case KindBool:
		return "bool"
	case KindChoice:
		return "choice"
	}
	return "text"
}

var registered = struct {
	sync.RWMutex
	definitions map[string]Definition
}{definitions: map[string]Definition{}}

// ErrUnknownStrategy is wrapped by the error that [Parse] returns for an
// unregistered name.
var ErrUnknownStrategy = errors.New("unknown strategy")

// Register makes an assignor available under a name. Call it from an init
// function or at the beginning of main. A name consists of lowercase letters
// and digits, with "-", "_" or "." allowed between them.
//
// Register panics if the name is malformed or already registered, or if
// definition.New is nil. It also panics if a parameter is unnamed, is listed
// twice, or has the reserved name "cooperative".
func Register(name string, definition Definition) {
	registered.Lock()
	defer registered.Unlock()

	if !validName(name) {
		panic(fmt.Sprintf("strategy: Register: invalid name %q: use lowercase letters and digits, with - _ . "+
			"between them", name))
	}
	if _, ok := registered.definitions[name]; ok {
		panic(fmt.Sprintf("strategy: Register: %q is registered already; choose another name, or register it once",
			name))
	}
	if definition.New == nil {
		panic(fmt.Sprintf("strategy: Register: %q has no New; set Definition.New to a function that creates the "+
			"assignor", name))
	}

	seen := map[string]bool{cooperativeParameter.Name: true}
	for _, p := range definition.Parameters {
		if p.Name == "" || seen[p.Name] {
			panic(fmt.Sprintf("strategy: Register: %q: parameter %q is unnamed, reserved or listed twice",
				name, p.Name))
		}
		seen[p.Name] = true
	}

	registered.definitions[name] = definition
}

// Names returns the registered names, sorted.
func Names() []string {
	registered.RLock()
	defer registered.RUnlock()
	return slices.Sorted(maps.Keys(registered.definitions))
}

// Lookup returns the definition registered under a name. Its Parameters include
// "cooperative", which every assignor accepts.
func Lookup(name string) (Definition, bool) {
	registered.RLock()
	defer registered.RUnlock()
	definition, ok := registered.definitions[name]
	if ok {
		definition.Parameters = append(slices.Clone(definition.Parameters), cooperativeParameter)
	}
	return definition, ok
}

func validName(name string) bool {
	for i, r := range name {
		alphanumeric := r >= 'a' && r <= 'z' || r >= '0' && r <= '9'
		if !alphanumeric && (i == 0 || i == len(name)-1 || !strings.ContainsRune("-_.", r)) {
			return false
		}
	}
	return name != ""
}
