package faultsim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
)

// A Script runs a simulation with one command per line. By default, messages
// take exactly 1 ms and applications are idle. A command selects a process by
// name, or by #N for the N-th live process, wrapping around.
//
//	seed N [strict] [lies]       (first command) use seeded jitter and busy applications
//	seed N ... 4.3,sticky        also use the consumer protocol; see Options.Consumer
//	topic NAME COUNT             create a topic, or grow it to COUNT partitions
//	grow NAME COUNT              add COUNT partitions, if the topic exists
//	delete NAME                  delete a topic
//	recreate NAME COUNT          delete a topic and create it again at once
//	delete group                 delete the group, if it has no members
//	member NAME [KEY=VALUE ...]  start a process; see Spec and parseSpec for the keys
//	run DURATION                 let time pass
//	settle                       advance time until the group has settled
//	leave NAME [for good]        shut down; a static member leaves only with "for good"
//	leave NAME promptly          shut down without a hand-over
//	kill NAME                    crash a process, without LeaveGroup
//	restart NAME [DURATION]      crash a process and restart it with the same settings
//	deploy NAME [OFFERS]         shut down, and restart with these assignors after 1 s
//	pause NAME D, cut NAME D     suspend a process, or drop its traffic, for D
//	rejoin NAME, drain NAME      ask for a rebalance; give partitions away before leaving
//	subscribe NAME TOPIC ...     change the topics of a process
//	capacity NAME N              set a process's capacity; 0 drains it
//	commit NAME TOPIC-N@OFFSET   commit an offset
//	rewind NAME TOPIC-N@OFFSET   commit an offset, even if it is lower than before
//	stored TOPIC-N@OFFSET        fail unless this offset is committed
//	break NAME LANE              break a connection: group, offsets
//	lose NAME REQUEST            drop the next such response and break its connection
//	block NAME REQUEST, unblock  delay such requests (Join, Sync, ...); release them
//	hold NAME REQUEST            delay one request until unblock, despite a disconnect
//	kill coordinator [in STATE]  kill it now, or when the group enters STATE
//	move coordinator             make another broker the coordinator
//	depose coordinator D         move it, but let the old coordinator respond for D
//	owns NAME PARTITIONS         fail unless it owns exactly PARTITIONS, such as t[0-2]
//	idle                         stop the applications' periodic work
//	heal                         release blocked requests and cancel pending faults
//	show                         print all state machines
//	quietly COMMAND              run COMMAND without output, unless it fails
type Script struct{ w *World }

var (
	errUsage     = errors.New("no such command, or not so")
	errNoProcess = errors.New("no process")
)

// command runs one line of a script. The cases that name a process come last,
// because they match any verb.
func (s *Script) command(words []string) error {
	world := s.w
	switch {
	case len(words) == 1 && words[0] == "settle":
		world.Settle(time.Minute)
	case len(words) == 1 && words[0] == "show":
		world.show()
	case len(words) == 1 && words[0] == "unblock":
		world.Unblock()
	case len(words) == 2 && words[0] == "stored":
		return world.isStored(words[1])
	case len(words) == 1 && words[0] == "idle":
		world.opts.Idle = true
	case len(words) == 1 && words[0] == "heal":
		world.heal()
	case len(words) >= 2 && words[0] == "seed":
		n, err := strconv.ParseUint(words[1], 10, 64)
		p := Plan{Seed: n, Strict: slices.Contains(words, "strict"), Lies: slices.Contains(words, "lies")}
		if last := words[len(words)-1]; strings.Contains(last, ",") {
			p.Consumer = last
		}
		s.w = p.newWorld(world.opts.Faulty, true)
		return err
	case len(words) == 2 && words[0] == "run":
		d, err := time.ParseDuration(words[1])
		world.Run(world.now + d)
		return err
	case len(words) == 2 && words[0] == "delete" && words[1] == "group":
		world.deleteGroup()
	case len(words) == 2 && words[0] == "delete":
		world.DeleteTopic(words[1])
	case len(words) == 3 && (words[0] == "topic" || words[0] == "recreate" || words[0] == "grow"):
		return world.topicText(words[0], words[1], words[2])
	case len(words) >= 2 && words[0] == "member":
		spec, err := parseSpec(words[1:])
		if err == nil {
			world.Launch(spec)
		}
		return err
	case len(words) >= 2 && words[1] == "coordinator":
		return s.onCoordinator(words)
	case len(words) == 3 && words[0] == "block":
		world.blocked = append(world.blocked, rule{member: words[1], name: words[2]})
	case len(words) == 3 && words[0] == "hold":
		world.holding = append(world.holding, rule{member: words[1], name: words[2]})
	case len(words) == 3 && words[0] == "lose" && words[1][0] != '#': // the process may not have started yet
		world.losing = append(world.losing, rule{member: words[1], name: words[2]})
	case len(words) >= 2 && words[1][0] == '#':
		n, err := strconv.Atoi(words[1][1:])
		if p := world.some(n); p != nil && err == nil {
			return onProcess(p, words[0], words[2:])
		}
		return err
	case len(words) >= 2:
		// A restarted process has its predecessor's name, so take the newest.
		if p := world.lastOf(words[1]); p != nil {
			return onProcess(p, words[0], words[2:])
		}
		return fmt.Errorf("%w %q", errNoProcess, words[1])
	default:
		return errUsage
	}
	return nil
}

func (s *Script) onCoordinator(f []string) error {
	switch {
	case f[0] == "move":
		s.w.MoveCoordinator()
	case f[0] == "kill" && len(f) == 2:
		s.w.KillCoordinator()
	case f[0] == "depose" && len(f) == 3:
		d, err := time.ParseDuration(f[2])
		s.w.Depose(d)
		return err
	case f[0] == "kill" && len(f) == 4 && f[2] == "in":
		for _, state := range []coordinator.State{
			coordinator.Empty, coordinator.Preparing, coordinator.Completing, coordinator.Stable,
		} {
			if state.String() == f[3] {
				s.w.killIn, s.w.killNext = state, true
				return nil
			}
		}
		return fmt.Errorf("no state %q", f[3])
	default:
		return errUsage
	}
	return nil
}

// onProcess runs a command that applies to one process.
func onProcess(process *Process, verb string, args []string) error {
	if len(args) != 1 && slices.Contains([]string{"lose", "capacity", "pause", "cut", "break"}, verb) {
		return errUsage
	}
	switch verb {
	case "leave":
		promptly := len(args) == 1 && args[0] == "promptly"
		forGood := len(args) > 0 && !promptly
		process.Leave(forGood, promptly)
	case "kill":
		process.Kill()
	case "restart":
		if process.alive {
			process.Kill()
		}
		if len(args) == 1 {
			d, err := time.ParseDuration(args[0])
			process.w.at(process.w.now+d, func() { process.w.relaunch(process.spec) })
			return err
		}
		process.w.Launch(process.spec)
	case "deploy":
		spec := process.spec
		if len(args) == 1 {
			spec.Offers = strings.Split(args[0], ",")
		}
		process.Leave(false, false)
		process.w.deployed(spec)
	case "lose":
		process.w.losing = append(process.w.losing, rule{member: process.Name, name: args[0]})
	case "rejoin":
		process.whenAwake(func() { process.step(membership.Rejoin{Reason: "asked"}) })
	case "drain":
		process.Drain()
	case "capacity":
		n, err := parseCapacity(args[0])
		process.SetCapacity(n)
		return err
	case "subscribe":
		process.subscribe(args)
	case "commit", "rewind":
		return process.app.commitText(args, verb == "rewind")
	case "owns":
		if got := membership.DescribePartitions(process.Machine.Owned()); got != strings.Join(args, " ") {
			return fmt.Errorf("%s works on %s", process.Name, got)
		}
	case "pause", "cut":
		d, err := time.ParseDuration(args[0])
		if verb == "cut" {
			process.Cut(d)
		} else {
			process.Pause(d)
		}
		return err
	case "break":
		for _, lane := range []membership.Lane{membership.Group, membership.Offsets} {
			if lane.String() == args[0] {
				process.w.Break(process, lane)
				return nil
			}
		}
		return errUsage
	default:
		return errUsage
	}
	return nil
}

// show logs the state of every state machine.
func (w *World) show() {
	if m := w.coordinator(); m != nil {
		for line := range strings.SplitSeq(strings.TrimSpace(m.Describe()), "\n") {
			w.note("%s", line)
		}
	}
	for _, p := range w.living() {
		w.note("%s: %s", p.Name, p.Machine.Describe())
	}
}
