package process

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// Which gRPC error a call gets depends on which side times out first.
func TestClassifyFailure(t *testing.T) {
	ended := &Process{runner: newRunner("x", "id", 0, nil)}
	close(ended.runner.exited)
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	expired, cancel := context.WithTimeout(context.Background(), -1)
	cancel()

	tests := map[string]struct {
		ctx  context.Context
		err  error
		want Verdict
		is   error
	}{
		"its own error": {
			ctx:  context.Background(),
			err:  status.Error(codes.Unknown, "x"),
			want: Answered,
		},
		"a panic": {
			ctx:  context.Background(),
			err:  status.Error(codes.Internal, "panic: x"),
			want: Answered,
		},
		"its server gave up": {
			ctx:  context.Background(),
			err:  status.Error(codes.DeadlineExceeded, "x"),
			want: Useless,
			is:   pluginerr.ErrUnresponsive,
		},
		"its server cancelled": {
			ctx:  context.Background(),
			err:  status.Error(codes.Canceled, "x"),
			want: Useless,
			is:   pluginerr.ErrUnresponsive,
		},
		"connection closed": {
			ctx:  context.Background(),
			err:  status.Error(codes.Canceled, "grpc: the client connection is closing"),
			want: Useless,
			is:   pluginerr.ErrCrashed,
		},
		"in no time": {
			ctx:  expired,
			err:  status.Error(codes.DeadlineExceeded, "x"),
			want: Useless,
			is:   pluginerr.ErrUnresponsive,
		},
		"crashed too late": {
			ctx:  expired,
			err:  status.Error(codes.Unavailable, "x"),
			want: Useless,
			is:   pluginerr.ErrUnresponsive,
		},
		"cancelled": {
			ctx:  cancelled,
			err:  status.Error(codes.Canceled, "x"),
			want: Abandoned,
			is:   context.Canceled,
		},
		"crashed": {
			ctx:  context.Background(),
			err:  status.Error(codes.Unavailable, "x"),
			want: Useless,
			is:   pluginerr.ErrCrashed,
		},
		"too large": {
			ctx:  context.Background(),
			err:  status.Error(codes.ResourceExhausted, "x"),
			want: Useless,
			is:   pluginerr.ErrTooLarge,
		},
		"not readable": {
			ctx:  context.Background(),
			err:  status.Error(codes.Internal, "grpc: x"),
			want: Useless,
			is:   pluginerr.ErrAnswer,
		},
		"no answer": {ctx: context.Background(), err: pluginerr.ErrAnswer, want: Useless, is: pluginerr.ErrAnswer},
	}

	for name, c := range tests {
		got, cause := ended.ClassifyFailure(c.ctx, c.err)

		if got != c.want || c.is != nil && !errors.Is(cause, c.is) {
			t.Errorf("%s: ClassifyFailure = %d, %v, want %d, %v", name, got, cause, c.want, c.is)
		}
	}
}
