// Package skifftest starts a Skiff cluster with simulated pods for each test.
//
//	cluster := skifftest.Start(t, skifftest.Options{Manifests: []string{"crd.yaml"}})
//	manager, err := ctrl.NewManager(cluster.Config(), ctrl.Options{})
//
// The cluster is a child process that keeps everything in memory. It ends with the test process,
// even if that is killed. All methods may be called from several goroutines.
package skifftest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

// processTimeout limits the wait for the cluster to start, and to exit.
const processTimeout = time.Minute

// Options configures a cluster. The zero value gives one node, all controllers and a real clock.
type Options struct {
	// Binary is the skiff program. The default is $SKIFF_BINARY, or else skiff on $PATH.
	Binary string
	// Manifests are files or directories, such as those of CRDs, that are applied at the start.
	Manifests []string
	// Nodes is the number of simulated nodes. Zero means one, and a negative number means none.
	Nodes int
	// VirtualClock stops the cluster's time, except in Advance, Settle and AssertIdle.
	VirtualClock bool
	// Seed determines the UIDs and generated names on a virtual clock. Zero picks one at random.
	Seed uint64
	// ControllersOff names built-in controllers that do not run, such as "garbage-collector".
	ControllersOff []string
	// NoWorkloadControllers leaves the status of Deployments, Jobs and the like to the test.
	NoWorkloadControllers bool
	// NoAutoComplete keeps simulated init containers and Jobs running until they are stopped.
	NoAutoComplete bool
	// Args are further options of `skiff test start`, such as "--auto-advance".
	Args []string
}

func (o Options) arguments() []string {
	args := []string{"test", "start", "--watch-stdin"}
	for _, manifest := range o.Manifests {
		args = append(args, "-f", manifest)
	}
	if o.Nodes != 0 {
		args = append(args, "--nodes", strconv.Itoa(max(o.Nodes, 0)))
	}
	if o.VirtualClock {
		args = append(args, "--clock", "virtual")
	}
	if o.Seed != 0 {
		args = append(args, "--seed", strconv.FormatUint(o.Seed, 10))
	}
	if len(o.ControllersOff) > 0 {
		args = append(args, "--controllers-off", strings.Join(o.ControllersOff, ","))
	}
	if o.NoWorkloadControllers {
		args = append(args, "--no-workload-controllers")
	}
	if !o.NoAutoComplete {
		args = append(args, "--auto-complete")
	}
	return append(args, o.Args...)
}

// Credentials give one user access to a cluster.
type Credentials struct {
	URL string `json:"url"`
	// Kubeconfig is the text of a kubeconfig file. The three fields after it are in PEM.
	Kubeconfig           string `json:"kubeconfig"`
	CertificateAuthority string `json:"certificateAuthority"`
	ClientCertificate    string `json:"clientCertificate"`
	ClientKey            string `json:"clientKey"`
}

// Config returns a new configuration for client-go or controller-runtime, without a rate limit.
func (c Credentials) Config() *rest.Config {
	return &rest.Config{Host: c.URL, QPS: -1, TLSClientConfig: rest.TLSClientConfig{
		CAData:   []byte(c.CertificateAuthority),
		CertData: []byte(c.ClientCertificate),
		KeyData:  []byte(c.ClientKey),
	}}
}

// Cluster is a running cluster. Its Credentials are an administrator's.
type Cluster struct {
	Credentials
	// KubeconfigPath is a value for $KUBECONFIG. The file exists until the cluster ends.
	KubeconfigPath string `json:"kubeconfigPath"`
	// PID is the cluster's process ID.
	PID int `json:"pid"`
	// Seed is the value of Options.Seed that repeats this cluster. It is zero on a real clock.
	Seed uint64 `json:"seed,string"`

	http *http.Client
	stop func() error
}

// Start starts a cluster and closes it when the test ends. It fails the test on an error.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	cluster, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() && cluster.Seed != 0 {
			t.Logf("the cluster ran with skifftest.Options{Seed: %d}", cluster.Seed)
		}
	})
	return cluster
}

// New starts a cluster that the caller closes, for example in TestMain or a Ginkgo suite.
func New(options Options) (*Cluster, error) {
	binary := cmp.Or(options.Binary, os.Getenv("SKIFF_BINARY"), "skiff")
	command := exec.Command(binary, options.arguments()...)
	stderr := &bytes.Buffer{}
	command.Stderr = stderr
	command.WaitDelay = processTimeout
	// The cluster exits at the end of its input, so also when the kernel closes this pipe.
	stdin, stdinErr := command.StdinPipe()
	stdout, stdoutErr := command.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr); err != nil {
		return nil, fmt.Errorf("start %s: %w", binary, err)
	}
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("start skiff: %w; install Skiff or set SKIFF_BINARY", err)
	}
	kill := func() { _ = command.Process.Kill() }
	cluster := &Cluster{stop: sync.OnceValue(func() error {
		defer time.AfterFunc(processTimeout, kill).Stop()
		_ = stdin.Close()
		if err := command.Wait(); err != nil {
			return fmt.Errorf("%s: %w: %s", binary, err, bytes.TrimSpace(stderr.Bytes()))
		}
		return nil
	})}
	defer time.AfterFunc(processTimeout, kill).Stop()
	if err := cluster.connect(stdout); err != nil {
		return nil, fmt.Errorf("start a cluster: %w", cmp.Or(cluster.stop(), err))
	}
	return cluster, nil
}

func (c *Cluster) connect(stdout io.Reader) error {
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, c)
	}
	if err != nil {
		return fmt.Errorf("read the output of `skiff test start`: %w", err)
	}
	c.http, err = rest.HTTPClientFor(c.Config())
	return err
}

// Close ends the cluster and waits for its process. It returns an error if that process failed.
// Further calls return the same result.
func (c *Cluster) Close() error { return c.stop() }
