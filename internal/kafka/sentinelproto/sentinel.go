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

// An Outcome is the result of [Keep].
type Outcome struct {
	Group, Member string
	Died          bool  // the stream ended without a Goodbye
	Left          bool  // the member was removed from the group, or had already left
	Err           error // why leaving failed, or why a message was invalid
}

// Keep runs a sentinel. It reads the member's messages until the stream ends.
// Unless the member sent a Goodbye, Keep then sends LeaveGroup for the member.
// The request is retried until the session times out or ctx ends. Cancelling
// ctx does not interrupt reading. To stop without removing the member, set a
// deadline on the stream.
func Keep(ctx context.Context, stream io.ReadWriter) Outcome {
	s := sentinel{}
	goodbye, err := s.read(stream)
	out := Outcome{Group: s.hello.Group, Member: s.member.ID, Died: !goodbye, Err: err}
	if goodbye || err != nil || s.conf == nil || s.member.ID == "" {
		return out
	}

	ctx, cancel := context.WithTimeout(ctx, s.hello.Patience)
	defer cancel()
	out.Err = s.leave(ctx)
	out.Left = out.Err == nil

	nudge.Send(s.member.Peers, s.member.Key)
	return out
}

// A sentinel holds the latest state received from its member.
type sentinel struct {
	hello  Hello
	member Member
	tokens tokens
	conf   *sarama.Config
}

// read handles messages until the stream ends. A read error counts as the
// member closing the stream. An expired read deadline counts as a Goodbye,
// because only this process sets deadlines.
func (s *sentinel) read(stream io.ReadWriter) (goodbye bool, err error) {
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
			err := s.greet(m.Hello)
			answer(stream, err)
			if err != nil {
				return false, err
			}
		case m.Member != nil:
			s.member = *m.Member
		case m.Token != nil:
			s.tokens.latest = m.Token
		}
	}
	return errors.Is(in.Err(), os.ErrDeadlineExceeded), nil
}

// greet validates and stores the Hello.
func (s *sentinel) greet(h *Hello) (err error) {
	if h.Version != Version {
		return fmt.Errorf("unsupported sentinel protocol version %d; expected %d", h.Version, Version)
	}

	s.hello = *h
	s.conf, err = h.Settings.Config(&s.tokens)
	return err
}

// answer sends the Response. It ignores write errors, because the next read
// detects a dead member.
func answer(w io.Writer, problem error) {
	a := Response{Ready: problem == nil}
	if problem != nil {
		a.Problem = problem.Error()
	}
	if line, err := Encode(a); err == nil {
		_, _ = w.Write(line)
	}
}
