package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A link is the default dialer, on a network that drops packets. Every name has
// the IPs of its field shared, and then one of its own.
type link struct {
	*faultnet.Path
	world       *world
	shared      []string
	userTimeout time.Duration
}

func (l *link) attach(conf *sarama.Config) {
	l.world.RefuseSilent() // only the path delays a dial
	l.Path = faultnet.NewPath(conf.Net.Proxy.Dialer.(*sim.Client).DialContext)
	l.UserTimeout = l.userTimeout
	for _, addr := range l.addrs() {
		l.Resolve(addr, append(l.shared, addr)...)
	}
	conf.Net.Proxy.Dialer = l
}

func (l *link) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return conn.Redialer(l.Path.DialContext).DialContext(ctx, network, addr)
}

func (l *link) addrs() []string {
	return []string{sim.Bootstrap, l.world.Addr(0), l.world.Addr(1), l.world.Addr(2)}
}

// withEachClient leaves out transact, whose own package has those stories.
func withEachClient(t *testing.T, test func(*world, setup)) {
	forEachDelivery(t, func(t *testing.T, s setup) {
		simulate(t, sim.Options{ConsumerSession: 45 * time.Second}, func(w *world) { test(w, s) })
	})
}

func TestBrokerReturnsOnANewIP(t *testing.T) {
	withEachClient(t, func(w *world, s setup) {
		l := &link{world: w}
		s.adjust = l.attach
		readThree(w, s)
		l.Vanish(w.Addr(1))
		time.Sleep(10 * time.Second)
		l.Resolve(w.Addr(1), "new")
		w.expectHandled(5*time.Second, w.produceAll(3, 10))
	})
}

func TestBlackoutEnds(t *testing.T) {
	withEachClient(t, func(w *world, s setup) {
		l := &link{world: w}
		s.adjust = l.attach
		readThree(w, s)
		l.Vanish(l.addrs()...)
		time.Sleep(time.Minute)
		l.Restore()
		w.expectHandled(sim.InitialRebalanceDelay+5*time.Second, w.produceAll(3, 10))
	})
}

func TestOneOfTwoIPsVanishes(t *testing.T) {
	withEachClient(t, func(w *world, s setup) {
		l := &link{world: w, shared: []string{"balancer"}}
		s.adjust = l.attach
		a := readThree(w, s)
		l.Vanish("balancer")
		w.expectHandled(15*time.Second, w.produceAll(3, 10))
		time.Sleep(time.Minute)
		a.expectNoLoss()
	})
	forEachGroupMode(t, func(w *world, options saramagroup.Options) {
		l := &link{world: w, shared: []string{"balancer"}}
		new(saramaProgram).open(w, options, l.attach).loop()
		time.Sleep(10 * time.Second)
		l.Vanish("balancer")
		w.expectHandled(45*time.Second, w.Produce(at(0), 10))
	})
}

// Kafka names the vanished host until broker.session.timeout.ms has passed and
// another broker has loaded the group.
func TestCoordinatorsHostVanishes(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		for phase := range 6 { // of the heartbeats
			simulate(t, sim.Options{}, func(w *world) {
				l := &link{world: w}
				s := setup{adjust: l.attach, config: consumer.Config{GroupProtocol: protocol}}
				if protocol == consumer.GroupProtocolClassic {
					s.config.SessionTimeout = 15 * time.Second
				}
				a := readThree(w, s)
				time.Sleep(time.Duration(phase) * time.Second / 2)
				l.Vanish(w.Addr(0))
				time.Sleep(10 * time.Second)
				w.Readdress(0)
				time.Sleep(time.Minute)
				a.expectNoLoss()
			})
		}
	})
}

func TestSlowHandshakesAddNoLookups(t *testing.T) {
	var lookups atomic.Int32
	o := sim.Options{Intercept: func(r sim.Request) (f sim.Fault) {
		key := kmsg.Key(r.Body.Key())
		if key == kmsg.FindCoordinator {
			lookups.Add(1)
		}
		if key == kmsg.ApiVersions && r.Broker == 0 {
			f.Delay = 3 * time.Second
		}
		return f
	}}
	simulate(t, o, func(w *world) {
		w.CreateTopic(orders, 1)
		w.start(setup{})
		w.expectHandled(time.Minute, w.Produce(at(0), 5))
		w.expectCommitted(at(0), 5)
		if n := lookups.Load(); n > 2 {
			t.Errorf("%d coordinator lookups, want one for the join and at most one for the offsets", n)
		}
	})
}

// After the outage, Sarama's client still waits on a dead connection.
func TestConsumeOvertakesItsRefresh(t *testing.T) {
	simulate(t, sim.Options{Brokers: 1}, func(w *world) {
		w.CreateTopic(orders, 1)
		p := new(saramaProgram).open(w, saramagroup.Options{}, nil)
		w.RefuseSilent()
		for range 2 { // the second refresh opens the connection that later ones use
			p.loop()
			w.expectHandled(10*time.Second, w.Produce(at(0), 10))
			p.cancel()
			p.looping.Wait()
		}
		p.network.Silence()
		p.loop()
		w.expectHandled(10*time.Second, w.Produce(at(0), 10))
	})
}

func TestTransactReplacesForgottenConnections(t *testing.T) {
	for name, c := range map[string]struct{ idle, userTimeout, want time.Duration }{
		"all":                   {0, 10 * time.Second, 20 * time.Second},
		"idle":                  {40 * time.Second, 10 * time.Second, 15 * time.Second},
		"idle, with own dialer": {40 * time.Second, 0, 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				withOrders(t, 1, 5, func(w *world) {
					var log logText
					l := &link{world: w, userTimeout: c.userTimeout}
					cfg := consumer.Config{GroupProtocol: protocol, Logger: log.logger()}
					w.start(setup{api: viaTransact, config: cfg, adjust: l.attach})
					time.Sleep(time.Minute)
					l.Forget(c.idle)
					w.Produce(at(0), 5)
					time.Sleep(c.want)
					if got := w.Committed(group, at(0)).Offset; got != 10 {
						t.Errorf("the commit is %d after %v, want 10", got, c.want)
					}
					if log.count("connection went silent") != 1 || log.count("adjusting limits") != 0 {
						t.Errorf("want one silent connection, and unchanged limits:\n%s", &log.text)
					}
				})
			})
		})
	}
}

func TestTransactRenewsOnForgottenConnections(t *testing.T) {
	withOrders(t, 1, 5, func(w *world) {
		l := &link{world: w, userTimeout: 10 * time.Second}
		w.start(setup{api: viaTransact, adjust: l.attach, maxWait: 10 * time.Second})
		time.Sleep(time.Minute)
		before := w.Metadata(group, at(0))
		l.Forget(40 * time.Second)
		time.Sleep(65 * time.Minute)
		if w.Metadata(group, at(0)) == before {
			t.Error("the commit is unchanged, want that of a renewal")
		}
	})
}

func TestTransactClosesInTimeDuringABlackout(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		withOrders(t, 1, 5, func(w *world) {
			l := &link{world: w}
			cfg := consumer.Config{GroupProtocol: protocol, CloseTimeout: 6 * time.Second}
			a := w.startAndWait(setup{api: viaTransact, config: cfg, adjust: l.attach})
			w.expectHandled(time.Second, w.Produce(at(0), 5))
			l.Vanish(l.addrs()...)
			began := time.Now()
			a.session.Stop()
			<-a.Done
			if took := time.Since(began); took > cfg.CloseTimeout+100*time.Millisecond {
				t.Errorf("Run returned after %v, want %v", took, cfg.CloseTimeout)
			}
			if want := "aborting the last transaction failed"; !strings.Contains(fmt.Sprint(a.Result()), want) {
				t.Errorf("Run returned %v, want %q", a.Result(), want)
			}
		})
	})
}

func TestTransactReportsOnlyALastingOldGeneration(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		withOrders(t, 1, 5, func(w *world) {
			var log logText
			cfg := consumer.Config{GroupProtocol: protocol, Logger: log.logger()}
			a := w.startAndWait(setup{api: viaTransact, config: cfg})
			w.RefuseCommits(kerr.IllegalGeneration.Code)
			w.Produce(at(0), 5)
			time.Sleep(5 * time.Second)
			if err := a.consumer.Ready(); err != nil || log.count("WARN") != 0 {
				t.Errorf("Ready returned %v, want nil and no warning:\n%s", err, &log.text)
			}
			time.Sleep(10 * time.Second)
			if err := a.consumer.Ready(); !errors.Is(err, sarama.ErrIllegalGeneration) || log.count("WARN") == 0 {
				t.Errorf("Ready returned %v, want the refusal and a warning:\n%s", err, &log.text)
			}
		})
	})
}

func TestUnansweredRenewalBlamesNoServer(t *testing.T) {
	withOrders(t, 1, 5, func(w *world) {
		var log logText
		w.start(setup{config: consumer.Config{Logger: log.logger()}, maxWait: 10 * time.Second})
		w.expectCommitted(at(0), 5)
		w.Ignore(kmsg.OffsetCommit)
		time.Sleep(65 * time.Minute)
		if log.count("has not accepted the commit in time") == 0 || log.count("kafka server") != 0 {
			t.Errorf("want a renewal that timed out, and no server's error:\n%s", &log.text)
		}
	})
}
