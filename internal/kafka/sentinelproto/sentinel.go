package sentinelproto

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/nudge"
)

// An Outcome is how a sentinel's watch ended.
type Outcome struct {
	Group, Member string
	Died          bool  // the member did not say goodbye
	Left          bool  // it was taken out of the group, or was not in it any more
	Err           error // why it was not, or why the member was not understood
}

// Keep is a sentinel: it reads what a member says of itself until the stream ends, and leaves the group for it if it has not said goodbye. It
// returns when that is done, or the member's session is over anyway, or ctx has ended meanwhile. ctx does not end the reading; a deadline of
// the stream's does, for members that are to live on without a sentinel.
func Keep(ctx context.Context, stream io.ReadWriter) Outcome {
	k := sentinel{}
	goodbye, err := k.read(stream)
	out := Outcome{Group: k.hello.Group, Member: k.member.ID, Died: !goodbye, Err: err}
	if goodbye || err != nil || k.conf == nil || k.member.ID == "" {
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, k.hello.Patience)
	defer cancel()
	if out.Err = k.leave(ctx); out.Err == nil {
		out.Left = true
	}
	nudge.Send(k.member.Peers, k.member.Key)
	return out
}

// A sentinel holds the latest state received from its member.
type sentinel struct {
	hello  Hello
	member Member
	tokens tokens
	conf   *sarama.Config
}

// read takes messages until the stream ends. That it ends with an error means no more than that it ends: the member's end is closed. But a
// deadline is this end's own, and says nothing about the member: it is as if it had said goodbye.
func (k *sentinel) read(stream io.ReadWriter) (goodbye bool, err error) {
	in := lines(stream)
	for in.Scan() {
		var m Message
		if err := json.Unmarshal(in.Bytes(), &m); err != nil {
			answer(stream, err)
			return false, fmt.Errorf("invalid sentinel message: %w", err)
		}
		switch {
		case m.Goodbye:
			return true, nil
		case m.Hello != nil:
			err := k.greet(m.Hello)
			if answer(stream, err); err != nil {
				return false, err
			}
		case m.Member != nil:
			k.member = *m.Member
		case m.Token != nil:
			k.tokens.latest = m.Token
		}
	}
	return errors.Is(in.Err(), os.ErrDeadlineExceeded), nil
}

// greet takes what stays over.
func (k *sentinel) greet(h *Hello) (err error) {
	if h.Version != Version {
		return fmt.Errorf("unsupported sentinel protocol version %d; expected %d", h.Version, Version)
	}
	k.hello = *h
	k.conf, err = h.Settings.Config(&k.tokens)
	return err
}

// answer tells the member. If it is gone already, that is found out by reading on.
func answer(w io.Writer, problem error) {
	a := Response{Ready: problem == nil}
	if problem != nil {
		a.Problem = problem.Error()
	}
	if line, err := Encode(a); err == nil {
		_, _ = w.Write(line)
	}
}
