package cluster

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
)

// The other controllers would act on nodes, which send no heartbeats here.
var controllers = []string{
	"deployment-controller", "replicaset-controller", "statefulset-controller", "disruption-controller",
	"horizontal-pod-autoscaler-controller",
}

func (c *Cluster) startControlPlane(ctx context.Context) error {
	etcd, err := c.startEtcd(ctx)
	if err != nil {
		return err
	}
	err = c.startAPIServer(ctx, etcd)
	if err != nil {
		return err
	}
	err = c.await(ctx, "/readyz")
	if err != nil {
		return err
	}
	return c.startServer(ctx, "kube-controller-manager",
		"--kubeconfig="+kubeconfigFile, "--controllers="+strings.Join(controllers, ","),
		"--leader-elect=false", "--bind-address=127.0.0.1", "--secure-port=0")
}

// startEtcd returns the URL for etcd's clients.
func (c *Cluster) startEtcd(ctx context.Context) (string, error) {
	clients, clientsErr := local.FreeAddress()
	peers, peersErr := local.FreeAddress()
	err := errors.Join(clientsErr, peersErr)
	if err != nil {
		return "", err
	}
	clients = "http://" + clients
	peers = "http://" + peers
	return clients, c.startServer(ctx, "etcd", "--data-dir=etcd",
		"--listen-client-urls="+clients, "--advertise-client-urls="+clients,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
}

func (c *Cluster) startAPIServer(ctx context.Context, etcd string) error {
	address, err := local.FreeAddress()
	if err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	c.apiServer = "https://" + address
	err = c.createCredentials()
	if err != nil {
		return err
	}
	return c.startServer(ctx, "kube-apiserver", "--etcd-servers="+etcd,
		"--bind-address="+host, "--advertise-address="+host, "--secure-port="+port,
		"--endpoint-reconciler-type=none", // an endpoint cannot be on loopback
		"--service-cluster-ip-range=10.0.0.0/24",
		"--cert-dir=.", "--tls-cert-file="+certificateFile, "--tls-private-key-file="+keyFile,
		"--token-auth-file="+tokensFile, "--authorization-mode=RBAC",
		"--disable-admission-plugins=ServiceAccount", // no controller creates the accounts
		"--service-account-issuer="+c.apiServer,
		"--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile)
}
