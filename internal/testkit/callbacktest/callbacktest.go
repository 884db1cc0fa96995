// Package callbacktest checks that every exported field of a callback's
// argument reaches the application, including fields that are added later.
package callbacktest

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
)

// Filled returns a T in which no exported field is zero. Each list has one
// element, and all of them name the same partition.
func Filled[T any]() *T {
	arg := new(T)
	fill(reflect.ValueOf(arg).Elem())
	return arg
}

func fill(v reflect.Value) {
	switch t := v.Type(); {
	case !v.CanSet():
	case t == reflect.TypeFor[error]():
		v.Set(reflect.ValueOf(errors.ErrUnsupported))
	case t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case t.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field)
		}
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0))
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
	case t.Kind() == reflect.Func:
		v.Set(reflect.MakeFunc(t, nil)) // never called
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString("x")
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(1).Convert(t))
	default:
		panic("callbacktest: want a case in fill for " + t.String())
	}
}

// CallAll calls each callback of cb once, with a [Filled] argument.
func CallAll(ctx context.Context, t *testing.T, cb callbacks.Callbacks) {
	t.Helper()
	var errs []error
	if p := callbacks.PreparerOf(cb); p != nil {
		errs = append(errs, p.Preparing(ctx, Filled[callbacks.Preparation]()))
		errs = append(errs, p.Discarded(ctx, Filled[callbacks.Preparation]()))
	}
	errs = append(errs, cb.Assigned(ctx, Filled[callbacks.Assignment]()))
	errs = append(errs, cb.Revoked(ctx, Filled[callbacks.Revocation]()))
	errs = append(errs, cb.Lost(ctx, Filled[callbacks.Loss]()))
	if err := errors.Join(errs...); err != nil {
		t.Fatalf("callbacks returned %v, want no error", err)
	}
}

// A Recorder is an application that notes which fields it has received. It is
// safe for concurrent use.
type Recorder struct {
	callbacks.Funcs
	expected []string

	mu  sync.Mutex
	set map[string]map[string]bool // by callback and field: was it ever set?
}

// Expect returns a recorder that checks the named callbacks, or all five if
// none is named.
func Expect(names ...string) *Recorder {
	if len(names) == 0 {
		names = []string{"OnAssign", "OnRevoke", "OnLost", "OnPrepare", "OnDiscard"}
	}
	r := &Recorder{expected: names, set: map[string]map[string]bool{}}
	r.OnAssign = record[callbacks.Assignment](r, "OnAssign")
	r.OnRevoke = record[callbacks.Revocation](r, "OnRevoke")
	r.OnLost = record[callbacks.Loss](r, "OnLost")
	r.OnPrepare = record[callbacks.Preparation](r, "OnPrepare")
	r.OnDiscard = record[callbacks.Preparation](r, "OnDiscard")
	return r
}

func record[T any](r *Recorder, callback string) func(context.Context, *T) error {
	set := map[string]bool{}
	r.set[callback] = set
	return func(_ context.Context, arg *T) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		v := reflect.ValueOf(arg).Elem()
		for _, field := range reflect.VisibleFields(v.Type()) {
			if field.IsExported() {
				name := v.Type().Name() + "." + field.Name
				set[name] = set[name] || !v.FieldByIndex(field.Index).IsZero()
			}
		}
		return nil
	}
}

// Check fails for each field that was zero in every call, unless leftEmpty has
// it, as in "Loss.Err". The message names place as the code to change.
func (r *Recorder) Check(t *testing.T, place string, leftEmpty ...string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, callback := range r.expected {
		set := r.set[callback]
		if len(set) == 0 {
			t.Errorf("%s was not called, want a call", callback)
		}
		for _, name := range slices.Sorted(maps.Keys(set)) {
			switch listed := slices.Contains(leftEmpty, name); {
			case !set[name] && !listed:
				t.Errorf("%s got an empty %s, want it set in %s", callback, name, place)
			case set[name] && listed:
				t.Errorf("%s got %s, want it empty, or removed from the test's leftEmpty", callback, name)
			}
		}
	}
}
