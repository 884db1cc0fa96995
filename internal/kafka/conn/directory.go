package conn

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/IBM/sarama"
)

// SaramaDefaults returns Sarama's default configuration, which callers compare
// with a user's configuration to find changed settings. Do not modify the
// result.
var SaramaDefaults = sync.OnceValue(sarama.NewConfig)

// A Directory holds the bootstrap addresses and the last known address of each
// broker. All parts of a consumer share one Directory, so each can use the
// addresses that the others discover. It is safe for concurrent use.
type Directory struct {
	// OnReset breaks the connections to the old brokers. It may be nil. Set it
	// before the first use.
	OnReset func()

	mu    sync.Mutex
	seeds []string
	nodes map[int32]string
	// named holds the addresses passed to Set. Replace keeps these addresses,
	// because stale metadata may omit a coordinator.
	named map[int32]string
	turn  int
}

// NewDirectory returns a directory that knows only the bootstrap addresses.
func NewDirectory(seeds []string) *Directory {
	// Members start at different brokers, to spread their requests.
	return &Directory{
		seeds: slices.Clone(seeds), nodes: map[int32]string{}, named: map[int32]string{}, turn: rand.IntN(1 << 16),
	}
}

// SetSeeds replaces the bootstrap addresses.
func (d *Directory) SetSeeds(seeds []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seeds = slices.Clone(seeds)
}

// Seeds returns the bootstrap addresses.
func (d *Directory) Seeds() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.seeds)
}

// Replace replaces the known brokers with the brokers of a metadata response.
func (d *Directory) Replace(nodes map[int32]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.nodes)
	maps.Copy(d.nodes, nodes)
}

// Set notes the address of one broker.
func (d *Directory) Set(node int32, addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nodes[node], d.named[node] = addr, addr
}

// Reset forgets all brokers, so that connections start again from the bootstrap
// addresses (KIP-1102).
func (d *Directory) Reset() {
	d.mu.Lock()
	clear(d.nodes)
	clear(d.named)
	d.mu.Unlock()

	if d.OnReset != nil {
		d.OnReset()
	}
}

// Addr returns a broker's address, or "" if it is unknown.
func (d *Directory) Addr(node int32) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.nodes[node], d.named[node])
}

// Brokers returns the addresses of the known brokers, sorted.
func (d *Directory) Brokers() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Values(d.nodes))
}

// Addrs returns all addresses in the order in which to try them. Each call
// starts at the next broker. Bootstrap addresses alternate with broker
// addresses, so a bootstrap address is tried early even if every broker has
// moved.
func (d *Directory) Addrs() []string {
	brokers := d.Brokers()

	d.mu.Lock()
	defer d.mu.Unlock()
	d.turn++
	seeds := slices.DeleteFunc(slices.Clone(d.seeds), func(s string) bool { return slices.Contains(brokers, s) })

	var addrs []string
	for i := range max(len(brokers), len(seeds)) {
		for _, list := range [][]string{brokers, seeds} {
			if i < len(list) {
				addrs = append(addrs, list[(d.turn+i)%len(list)])
			}
		}
	}
	return addrs
}

// Canonical replaces each bootstrap address by the canonical names of its
// hosts, if conf enables that. Kerberos needs canonical names when the brokers
// are behind a DNS alias.
func Canonical(ctx context.Context, conf *sarama.Config, seeds []string) ([]string, error) {
	if !conf.Net.ResolveCanonicalBootstrapServers {
		return seeds, nil
	}

	resolver := net.Resolver{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		return dial(ctx, DialerOf(conf), network, addr)
	}}
	var addrs []string
	for _, seed := range seeds {
		host, port, err := net.SplitHostPort(seed)
		if err != nil {
			return nil, err
		}
		ips, err := resolver.LookupHost(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("resolving bootstrap address %s: %w", seed, err)
		}
		for _, ip := range ips {
			names, err := resolver.LookupAddr(ctx, ip)
			if err != nil {
				return nil, fmt.Errorf("resolving bootstrap address %s: %w", seed, err)
			}
			for _, name := range names[:min(1, len(names))] {
				addrs = append(addrs, net.JoinHostPort(strings.TrimSuffix(name, "."), port))
			}
		}
	}

	slices.Sort(addrs)
	return slices.Compact(addrs), nil
}
