// Package cluster runs Kubernetes' control plane and Prometheus on loopback,
// and talks to them. It has no scheduler and no kubelet.
package cluster

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// Options say what to run.
type Options struct {
	Logs         string        // the directory for the servers' logs
	Alerts       string        // the text of a file of alerting rules
	AlertScrapes time.Duration // the scrape interval for those
}

// A Cluster is a running control plane. It is safe for concurrent use.
type Cluster struct {
	options Options
	dir     string // for data and settings
	servers sync.WaitGroup
	fail    context.CancelCauseFunc

	client     *http.Client
	token      string
	apiServer  string // its URL
	prometheus string // its URL
	alerting   string // the URL of the Prometheus with the alerts
	sources    sync.Map
}

// Run starts a cluster, calls do, and then kills the servers and removes their
// data. If a server exits, the context of do ends with that as its cause.
func Run(ctx context.Context, options Options, do func(context.Context, *Cluster) error) (err error) {
	dir, err := os.MkdirTemp("", "assignkit-cluster-*")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	c := &Cluster{options: options, dir: dir, fail: cancel}
	defer func() {
		cancel(nil)
		c.servers.Wait()
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	err = c.startControlPlane(ctx)
	if err != nil {
		return err
	}
	err = c.startMetrics(ctx)
	if err != nil {
		return err
	}
	return do(ctx, c)
}

func (c *Cluster) path(name string) string { return filepath.Join(c.dir, name) }

// startServer runs a program in the cluster's directory until ctx ends.
func (c *Cluster) startServer(ctx context.Context, name string, args ...string) error {
	return c.startServerAs(ctx, name, name, args...)
}

// startServerAs is startServer, with another name for the log.
func (c *Cluster) startServerAs(ctx context.Context, name, program string, args ...string) error {
	output, err := os.Create(filepath.Join(c.options.Logs, name+".log"))
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }() // the child has its own copy
	cmd := local.Command(ctx, program, args...)
	cmd.Dir = c.dir
	cmd.Stdout = output
	cmd.Stderr = output
	err = cmd.Start()
	if err != nil {
		return err
	}
	c.servers.Go(func() {
		_ = cmd.Wait() // any exit is a failure, unless ctx has ended
		c.fail(fmt.Errorf("%s ended (%s); its log ends with:\n%s", name, cmd.ProcessState, tail(output.Name())))
	})
	return nil
}

func tail(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-1000):])
}

// await waits until the API server serves a path.
func (c *Cluster) await(ctx context.Context, path string) error {
	const patience = 3 * time.Minute
	deadline := time.Now().Add(patience)
	for {
		err := c.Send(ctx, http.MethodGet, path, nil)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the API server is not ready after %v: %w", patience, err)
		}
		err = poll.Sleep(ctx, 500*time.Millisecond)
		if err != nil {
			return err
		}
	}
}

const installCommand = "micromamba create -y -p DIR -c conda-forge kubernetes-server kubernetes-client etcd prometheus"

// CheckPrograms returns an error that names the programs that PATH lacks.
func CheckPrograms() error {
	needed := []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "prometheus"}
	var missing []string
	for _, name := range needed {
		_, err := exec.LookPath(name)
		if err != nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("not on PATH: %s; run this, and add DIR/bin to PATH:\n\t%s",
		strings.Join(missing, ", "), installCommand)
}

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

// These files are in the cluster's directory.
const (
	certificateFile = "tls.crt"
	keyFile         = "tls.key"
	tokensFile      = "tokens.csv"
	kubeconfigFile  = "kubeconfig"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: bench
contexts: [{name: bench, context: {cluster: bench, user: bench}}]
clusters: [{name: bench, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: bench, user: {token: %q}}]
`

// createCredentials writes a certificate for the servers and a token for their
// clients, and sets up the HTTP client.
func (c *Cluster) createCredentials() error {
	certificate, key, err := newCertificate()
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	c.client = &http.Client{Transport: transport}
	c.token = rand.Text()
	return errors.Join(
		c.writeFile(certificateFile, string(certificate)),
		c.writeFile(keyFile, string(key)),
		c.writeFile(tokensFile, c.token+",bench,bench,system:masters\n"),
		c.writeFile(kubeconfigFile, fmt.Sprintf(kubeconfig, c.apiServer, certificateFile, c.token)),
	)
}

func (c *Cluster) writeFile(name, text string) error {
	return os.WriteFile(c.path(name), []byte(text), 0o600)
}

// newCertificate returns a self-signed certificate and its key, in PEM format.
func newCertificate() (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "bench"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(48 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{adapterService + ".default.svc"},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalECPrivateKey(private)
	if err != nil {
		return nil, nil, err
	}
	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	key = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key})
	return certificate, key, nil
}
