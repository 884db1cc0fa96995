package kubelet

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
)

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
