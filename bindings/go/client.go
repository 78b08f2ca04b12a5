package skifftest

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// ClientOptions configures a Client. Zero values select the server's defaults.
type ClientOptions struct {
	// QuietPeriod is how long the client must be silent to count as idle.
	QuietPeriod time.Duration
	// PID is the client's process, if it has its own. It is not idle while that process runs.
	PID int
	// CachedReads lets stale reads affect every GET and LIST, not only those that allow a cache.
	CachedReads bool
}

// Client is a user of the cluster that Settle waits for, and that faults can be aimed at. Give
// its Credentials to the controller under test, and those of the Cluster to the test.
type Client struct {
	Credentials

	cluster *Cluster
	route   string
}

// Client registers a client under a name, or changes the non-zero options of a registered one.
func (c *Cluster) Client(ctx context.Context, name string, options ClientOptions) (*Client, error) {
	body := object{}
	if options.CachedReads {
		body["cachedReads"] = true
	}
	if options.PID != 0 {
		body["pid"] = options.PID
	}
	if options.QuietPeriod != 0 {
		body["quietSeconds"] = options.QuietPeriod.Seconds()
	}
	client := &Client{cluster: c, route: "/clients/" + url.PathEscape(name)}
	if err := c.Request(ctx, http.MethodPut, client.route, body, &client.Credentials); err != nil {
		return nil, err
	}
	return client, nil
}

// SetFault arms one fault, such as "lost-reply:2", and clears the record. An empty point ends it.
func (c *Client) SetFault(ctx context.Context, point string) error {
	return c.cluster.post(ctx, c.route+"/fault", object{"point": point})
}

// AwaitCrash waits until a crash fault has cut the client off, and reports whether one has.
func (c *Client) AwaitCrash(ctx context.Context, timeout time.Duration) (bool, error) {
	var state struct{ Crashed bool }
	body := object{"timeoutSeconds": timeout.Seconds()}
	err := c.cluster.Request(ctx, http.MethodPost, c.route+"/await-crash", body, &state)
	return state.Crashed, err
}

// Restart ends a crash, and makes Settle wait until the client has opened its watches. Call it
// before every start of the controller.
func (c *Client) Restart(ctx context.Context) error {
	return c.cluster.post(ctx, c.route+"/restart", nil)
}

// Entry is one request, watch event or fault of a client.
type Entry struct {
	// Type is "write", "read", "watch", "event" or "fault".
	Type                            string
	Verb, Resource, Namespace, Name string
	// Code is the HTTP status of the response.
	Code int
	Text string
}

// Record is the history of a client.
type Record struct {
	Entries []Entry
	// Points are the values for SetFault that would have taken effect in this history.
	Points []string
}

// Record returns the client's history since the last SetFault or Restore.
func (c *Client) Record(ctx context.Context) (Record, error) {
	var record Record
	err := c.cluster.Request(ctx, http.MethodGet, c.route+"/record", nil, &record)
	return record, err
}
