package skifftest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type object = map[string]any

// Request calls a route of the test control API, such as "/inspect". It sends body and decodes
// the response into result, both as JSON; either may be nil. Errors of the server work with the
// predicates of k8s.io/apimachinery/pkg/api/errors, as do those of all other methods.
func (c *Cluster) Request(ctx context.Context, method, route string, body, result any) error {
	if err := c.roundTrip(ctx, method, route, body, result); err != nil {
		return fmt.Errorf("%s %s: %w", method, route, err)
	}
	return nil
}

func (c *Cluster) roundTrip(ctx context.Context, method, route string, body, result any) error {
	content := &bytes.Buffer{}
	if body != nil {
		if err := json.NewEncoder(content).Encode(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.URL+"/skiff/test/v1"+route, content)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		status := metav1.Status{Code: int32(response.StatusCode)}
		if json.Unmarshal(answer, &status) != nil {
			status.Message = fmt.Sprintf("%s: %s", response.Status, answer)
		}
		return &apierrors.StatusError{ErrStatus: status}
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(answer, result)
}

func (c *Cluster) post(ctx context.Context, route string, body any) error {
	return c.Request(ctx, http.MethodPost, route, body, nil)
}

// Advance moves a virtual clock, and runs everything that is due in that time.
func (c *Cluster) Advance(ctx context.Context, duration time.Duration) error {
	return c.post(ctx, "/advance", object{"seconds": duration.Seconds()})
}

// Settle waits until the cluster and every Client are idle: until the deadline of ctx, or else
// for a minute at most.
func (c *Cluster) Settle(ctx context.Context) error {
	body := object{}
	if deadline, ok := ctx.Deadline(); ok {
		// The server's timeout comes first, because its error names the busy components.
		body["timeoutSeconds"] = max(0.9*time.Until(deadline).Seconds(), 0)
	}
	return c.post(ctx, "/settle", body)
}

// AssertIdle returns an error if anything is written or reconciled within the duration.
func (c *Cluster) AssertIdle(ctx context.Context, duration time.Duration) error {
	return c.post(ctx, "/assert-idle", object{"seconds": duration.Seconds()})
}

// Save stores the state of the cluster under a name.
func (c *Cluster) Save(ctx context.Context, name string) error {
	return c.post(ctx, "/save", object{"name": name})
}

// Restore returns to a saved state. Revisions go back, so restart a controller that has a cache.
func (c *Cluster) Restore(ctx context.Context, name string) error {
	return c.post(ctx, "/restore", object{"name": name})
}

// DeleteSaved frees a saved state.
func (c *Cluster) DeleteSaved(ctx context.Context, name string) error {
	return c.Request(ctx, http.MethodDelete, "/saved/"+url.PathEscape(name), nil, nil)
}

// Inspect reports the controllers' queues and the reasons for pending pods.
func (c *Cluster) Inspect(ctx context.Context) (map[string]any, error) {
	var state object
	err := c.Request(ctx, http.MethodGet, "/inspect", nil, &state)
	return state, err
}

// Fault is a fault of the cluster, such as Fault{"kind": "killNode", "node": "node-0"}.
type Fault map[string]any

// InjectFault applies a fault to the cluster.
func (c *Cluster) InjectFault(ctx context.Context, fault Fault) error {
	return c.post(ctx, "/faults", fault)
}
