package callbacks_test

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

type offsets = map[strategy.TopicPartition]callbacks.Offset

func TestCommit(t *testing.T) {
	tooLarge := errors.New("metadata too large")
	tests := map[string]struct {
		commit   offsets
		hostErr  error   // what CommitFunc returns
		wantSent offsets // what CommitFunc receives
		wantErr  string
	}{
		"removed partition": {
			commit:   offsets{order(1): {Offset: 5, Metadata: "m"}},
			wantSent: offsets{order(1): {Offset: 5, Metadata: "m"}},
		},
		"kept partition": {
			commit:   offsets{order(8): {Offset: 5}},
			wantSent: offsets{order(8): {Offset: 5}},
		},
		"no offsets": {},
		"one not owned": {
			commit:   offsets{order(1): {Offset: 5}, order(3): {}},
			wantSent: offsets{order(1): {Offset: 5}},
			wantErr:  "not committed: orders-3: not the member's partition",
		},
		"none owned": {
			commit:  offsets{order(3): {}, order(4): {}},
			wantErr: "not committed: orders-3, orders-4: not the member's partition",
		},
		"negative offset": {
			commit:  offsets{order(1): {Offset: -1}},
			wantErr: "not committed: orders-1: offset -1 is negative",
		},
		"one refused": {
			commit:   offsets{order(1): {}, order(2): {}, order(3): {}},
			hostErr:  &callbacks.CommitError{Failed: map[strategy.TopicPartition]error{order(2): tooLarge}},
			wantSent: offsets{order(1): {}, order(2): {}},
			wantErr:  "not committed: orders-2: metadata too large; orders-3: not the member's partition",
		},
		"all refused": {
			commit:   offsets{order(1): {}, order(2): {}, order(3): {}},
			hostErr:  errors.New("coordinator not available"),
			wantSent: offsets{order(1): {}, order(2): {}},
			wantErr: "not committed: orders-1, orders-2: coordinator not available; " +
				"orders-3: not the member's partition",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := &callbacks.Revocation{Event: billing(8), Removed: orders(1, 2)}
			var sent offsets
			r.CommitFunc = func(_ context.Context, o offsets) error {
				sent = o
				return test.hostErr
			}

			err := r.Commit(t.Context(), test.commit)

			if !maps.Equal(sent, test.wantSent) {
				t.Errorf("CommitFunc got %v, want %v", sent, test.wantSent)
			}
			wantErrorText(t, "Commit", err, test.wantErr)
		})
	}
}

func TestCommitErrorIsEachCause(t *testing.T) {
	down := errors.New("coordinator not available")
	err := &callbacks.CommitError{
		Failed: map[strategy.TopicPartition]error{order(1): down, order(2): callbacks.ErrNotOwned},
	}

	for target, want := range map[error]bool{down: true, callbacks.ErrNotOwned: true, callbacks.ErrEnded: false} {
		if got := errors.Is(err, target); got != want {
			t.Errorf("errors.Is(%q, %q) = %t, want %t", err, target, got, want)
		}
	}
}

func TestCommitFailsAfterEnd(t *testing.T) {
	r := revocation(1)
	r.CommitFunc = func(context.Context, offsets) error {
		t.Error("CommitFunc was called after End, want no call")
		return nil
	}
	r.End()

	err := r.Commit(t.Context(), offsets{order(1): {}})

	if !errors.Is(err, callbacks.ErrEnded) {
		t.Errorf("Commit = %v, want ErrEnded", err)
	}
}

func TestCommitIsUnsupportedWithoutCommitFunc(t *testing.T) {
	if err := revocation(1).Commit(t.Context(), offsets{order(1): {}}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("Commit = %v, want ErrUnsupported", err)
	}
}
