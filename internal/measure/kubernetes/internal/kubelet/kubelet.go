// Package kubelet stands in for the scheduler and the kubelets of one
// namespace. It runs each pod's first container as a local process.
package kubelet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
)

// Config describes the nodes of a namespace.
type Config struct {
	Cluster   *cluster.Cluster
	Namespace string
	// Room is the most pods that fit on all nodes together. Zero is no limit.
	Room int
	// StartUp is the mean time from binding a pod to starting its process. Each
	// pod takes from half of that to one and a half times that.
	StartUp time.Duration
	// Seed decides the start-up time of the first pod, the second, and so on.
	Seed uint64
	// Command returns the command for a container that listens on address. Its
	// process must be killed when ctx ends.
	Command  func(ctx context.Context, image string, args []string, address string) (*exec.Cmd, error)
	Logs     string // the directory for the pods' output
	Timeline *log.Logger
}

// A Kubelet runs the pods of a namespace. It is safe for concurrent use.
type Kubelet struct {
	config Config

	mu   sync.Mutex
	pods []*pod // in order of creation
}

// A Pod is what a kubelet knows about a pod at one moment.
type Pod struct {
	Name    string
	Image   string
	Node    string    // empty until the pod is bound
	Address string    // empty unless its process runs
	Deleted time.Time // zero until its deletion is requested
	Gone    time.Time // zero until it has been deleted and its process has ended
}

// New returns a kubelet, which does nothing before Run.
func New(config Config) *Kubelet { return &Kubelet{config: config} }

// Pods returns all pods that the namespace has had, in order of creation.
func (k *Kubelet) Pods() []Pod {
	k.mu.Lock()
	defer k.mu.Unlock()
	pods := make([]Pod, len(k.pods))
	for i, p := range k.pods {
		pods[i] = p.state
	}
	return pods
}

// Run creates the nodes, and runs pods until ctx ends or a request fails. All
// processes have ended when it returns.
func (k *Kubelet) Run(ctx context.Context) error {
	err := k.createNodes(ctx)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	known := map[string]*pod{}
	observe := func(object podObject, removed bool) {
		p := known[object.Metadata.UID]
		if p == nil {
			p = k.addPod(object)
			known[object.Metadata.UID] = p
			group.Go(func() error { return p.run(ctx) })
		}
		if removed || object.Metadata.DeletionGracePeriodSeconds != nil {
			p.markDeleted(object.gracePeriod())
		}
	}
	group.Go(func() error {
		for {
			err := k.watch(ctx, observe)
			if !errors.Is(err, io.EOF) { // the API server may end a watch
				return fmt.Errorf("watching pods: %w", err)
			}
		}
	})
	return group.Wait()
}

// watch passes on each existing pod, and then each change.
func (k *Kubelet) watch(ctx context.Context, observe func(object podObject, removed bool)) error {
	stream, err := k.config.Cluster.Open(ctx, http.MethodGet, k.podsPath()+"?watch=true", nil)
	if err != nil {
		return err
	}
	defer func() { _ = stream.Close() }()
	decoder := json.NewDecoder(stream)
	for {
		var event struct {
			Type   string
			Object podObject
		}
		err = decoder.Decode(&event)
		if err != nil {
			return err
		}
		if event.Type != "ERROR" { // the stream ends after an error
			observe(event.Object, event.Type == "DELETED")
		}
	}
}

func (k *Kubelet) addPod(object podObject) *pod {
	k.mu.Lock()
	defer k.mu.Unlock()
	random := rand.New(rand.NewPCG(k.config.Seed, uint64(len(k.pods))))
	p := &pod{
		kubelet: k, object: object, container: object.Spec.Containers[0],
		startUp: time.Duration((0.5 + random.Float64()) * float64(k.config.StartUp)),
		deleted: make(chan struct{}),
	}
	p.state.Name = object.Metadata.Name
	p.state.Image = p.container.Image
	k.pods = append(k.pods, p)
	return p
}

func (k *Kubelet) podsPath() string { return "/api/v1/namespaces/" + k.config.Namespace + "/pods" }

const nodeCount = 3

// Node returns the name of a node, counted from 0.
func (k *Kubelet) Node(i int) string { return fmt.Sprintf("%s-node-%d", k.config.Namespace, i) }

// createNodes gives the namespace its own nodes, so that a drain disturbs no
// other namespace.
func (k *Kubelet) createNodes(ctx context.Context) error {
	for i := range nodeCount {
		metadata := cluster.Object{"name": k.Node(i), "labels": cluster.Object{"namespace": k.config.Namespace}}
		err := k.config.Cluster.Send(ctx, http.MethodPost, "/api/v1/nodes", cluster.Object{"metadata": metadata})
		if err != nil {
			return err
		}
	}
	return nil
}

// reserveNode finds a pod a node that is not cordoned. It returns "" if there
// is no room.
func (k *Kubelet) reserveNode(ctx context.Context, p *pod) (string, error) {
	var list struct {
		Items []struct{ Metadata struct{ Name string } }
	}
	path := "/api/v1/nodes?fieldSelector=spec.unschedulable=false&labelSelector=namespace=" + k.config.Namespace
	err := k.config.Cluster.Get(ctx, path, &list)
	if err != nil {
		return "", err
	}
	var nodes []string
	for _, item := range list.Items {
		nodes = append(nodes, item.Metadata.Name)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	p.state.Node = chooseNode(nodes, k.pods, k.config.Room)
	return p.state.Node, nil
}

// chooseNode returns the node with the fewest pods, or "" if there is no room.
// A terminating pod still takes up room.
func chooseNode(nodes []string, pods []*pod, room int) string {
	count := map[string]int{}
	total := 0
	for _, p := range pods {
		if p.state.Node != "" && p.state.Gone.IsZero() {
			count[p.state.Node]++
			total++
		}
	}
	if len(nodes) == 0 || room > 0 && total >= room {
		return ""
	}
	return slices.MinFunc(nodes, func(a, b string) int { return cmp.Compare(count[a], count[b]) })
}
