package website

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"skiff.dev/skifftest"
)

func init() {
	AddToScheme(scheme.Scheme)
	ctrl.SetLogger(logr.Discard())
}

// fixture is a cluster in which the operator runs.
type fixture struct {
	*testing.T
	cluster  *skifftest.Cluster
	operator *skifftest.Client
	api      client.Client
}

func start(t *testing.T, options skifftest.Options) fixture {
	t.Parallel()
	options.Manifests = []string{"crd.yaml"}
	f := fixture{T: t, cluster: skifftest.Start(t, options)}
	var err error
	f.api, err = client.New(f.cluster.Config(), client.Options{})
	f.check(err)
	f.operator, err = f.cluster.Client(t.Context(), "operator", skifftest.ClientOptions{})
	f.check(err)
	manager, err := ctrl.NewManager(f.operator.Config(), ctrl.Options{
		Metrics: metrics.Options{BindAddress: "0"},
		// Every test starts a controller of the same name.
		Controller: config.Controller{SkipNameValidation: ptr.To(true)},
	})
	f.check(err)
	f.check(SetUp(manager))
	stopped := make(chan error, 1)
	go func() { stopped <- manager.Start(t.Context()) }()
	t.Cleanup(func() { f.check(<-stopped) })
	return f
}

func (f fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) eventually(condition func() bool) {
	f.Helper()
	f.check(wait.PollUntilContextTimeout(f.Context(), 10*time.Millisecond, time.Minute, true,
		func(context.Context) (bool, error) { return condition(), nil }))
}

// serve creates a Website and waits until all of its replicas serve.
func (f fixture) serve(replicas int32) *Website {
	f.Helper()
	site := &Website{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "blog"},
		Spec:       Spec{Image: "blog:v1", Replicas: replicas},
	}
	f.check(f.api.Create(f.Context(), site))
	f.eventually(func() bool {
		f.check(f.api.Get(f.Context(), client.ObjectKeyFromObject(site), site))
		return site.Status.Serving == replicas
	})
	return site
}

func (f fixture) pods(options ...client.ListOption) int {
	pods := &corev1.PodList{}
	f.check(f.api.List(f.Context(), pods, options...))
	return len(pods.Items)
}

func TestDeletingAWebsiteRemovesItsPods(t *testing.T) {
	f := start(t, skifftest.Options{})
	site := f.serve(3)
	if pods := f.pods(); pods != 3 {
		t.Fatalf("got %d pods, want 3", pods)
	}
	f.check(f.api.Delete(t.Context(), site))
	f.eventually(func() bool { return f.pods() == 0 })
}

func TestPodsLeaveADeadNode(t *testing.T) {
	f := start(t, skifftest.Options{Nodes: 2, VirtualClock: true})
	f.serve(2)
	f.check(f.cluster.InjectFault(t.Context(), skifftest.Fault{"kind": "killNode", "node": "node-0"}))
	f.check(f.cluster.Advance(t.Context(), 10*time.Minute))
	if pods := f.pods(client.MatchingFields{"spec.nodeName": "node-1"}); pods != 2 {
		t.Errorf("got %d pods on the remaining node, want 2", pods)
	}
}

func TestALostReplyCreatesNoSecondDeployment(t *testing.T) {
	f := start(t, skifftest.Options{})
	f.check(f.operator.SetFault(t.Context(), "lost-reply:1"))
	f.serve(1)
	f.check(f.cluster.Settle(t.Context()))
	deployments := &appsv1.DeploymentList{}
	f.check(f.api.List(t.Context(), deployments))
	if len(deployments.Items) != 1 {
		t.Errorf("got %d Deployments, want 1", len(deployments.Items))
	}
}
