package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
)

// An Object is a JSON object in a request.
type Object = map[string]any

type statusError struct {
	code int
	text string
}

func (e *statusError) Error() string { return e.text }

// IsGone reports whether a request failed because its object is being deleted,
// has been deleted, or has been replaced by one with the same name.
func IsGone(err error) bool {
	status, ok := errors.AsType[*statusError](err)
	return ok && (status.code == http.StatusNotFound || status.code == http.StatusConflict)
}

// Open sends a request to the API server, and returns the response's body. A
// PATCH is a JSON merge patch.
func (c *Cluster) Open(ctx context.Context, method, path string, body Object) (io.ReadCloser, error) {
	var payload bytes.Buffer
	if body != nil {
		err := json.NewEncoder(&payload).Encode(body)
		if err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.apiServer+path, &payload)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return c.do(request)
}

// do returns the body of a successful response.
func (c *Cluster) do(request *http.Request) (io.ReadCloser, error) {
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < http.StatusMultipleChoices {
		return response.Body, nil
	}
	defer func() { _ = response.Body.Close() }()
	reason, _ := io.ReadAll(response.Body) // the status is enough without it
	text := fmt.Sprintf("%s %s: %s: %s", request.Method, request.URL.Path, response.Status, bytes.TrimSpace(reason))
	return nil, &statusError{response.StatusCode, text}
}

// Send sends a request to the API server, and discards the response's body.
func (c *Cluster) Send(ctx context.Context, method, path string, body Object) error {
	response, err := c.Open(ctx, method, path, body)
	if err != nil {
		return err
	}
	return response.Close()
}

// Get reads an object from the API server.
func (c *Cluster) Get(ctx context.Context, path string, result any) error {
	response, err := c.Open(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(response).Decode(result), response.Close())
}

// GetURL reads JSON from another local server.
func (c *Cluster) GetURL(ctx context.Context, url string, result any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := c.do(request)
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(response).Decode(result), response.Close())
}

// Kubectl runs kubectl in a namespace, with the given standard input.
func (c *Cluster) Kubectl(ctx context.Context, namespace string, input []byte, args ...string) error {
	cmd := local.Command(ctx, "kubectl", args...)
	cmd.Args = append(cmd.Args, "--kubeconfig="+c.path(kubeconfigFile), "--namespace="+namespace)
	cmd.Env = []string{"HOME=" + c.dir} // for its cache
	cmd.Stdin = bytes.NewReader(input)
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(output))
	}
	return nil
}
