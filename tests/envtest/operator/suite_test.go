// An ordinary envtest suite. It also passes with the real etcd and kube-apiserver.
package operator

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

var (
	withControllers = flag.Bool("controllers", false, "the cluster runs controllers and a node")
	ctx             = context.Background()
	api             client.Client
	environment     = &envtest.Environment{
		CRDDirectoryPaths:        []string{"config/crd.yaml"},
		WebhookInstallOptions:    envtest.WebhookInstallOptions{Paths: []string{"config/webhooks.yaml"}},
		ControlPlaneStartTimeout: 2 * time.Minute,
	}
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func eventually(what string, holds func() bool) {
	if wait.PollUntilContextTimeout(ctx, 20*time.Millisecond, time.Minute, true,
		func(context.Context) (bool, error) { return holds(), nil }) != nil {
		panic("timed out waiting until " + what)
	}
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "default", Name: name} }

func get(object client.Object) error { return api.Get(ctx, client.ObjectKeyFromObject(object), object) }

func run(m *testing.M) int {
	version := schema.GroupVersion{Group: "example.com", Version: "v1"}
	scheme.Scheme.AddKnownTypes(version, &Widget{}, &WidgetList{})
	metav1.AddToGroupVersion(scheme.Scheme, version)
	// The real kube-apiserver needs this where there is no default route.
	environment.ControlPlane.GetAPIServer().Configure().Set("advertise-address", "192.0.2.1")
	began := time.Now()
	config, err := environment.Start()
	must(err)
	fmt.Println("envtest started in", time.Since(began))
	defer func() { must(environment.Stop()) }()
	api, err = client.New(config, client.Options{})
	must(err)

	hooks := environment.WebhookInstallOptions
	manager, err := ctrl.NewManager(config, ctrl.Options{
		LeaderElection: true, LeaderElectionID: "widgets", LeaderElectionNamespace: "default",
		Metrics: metrics.Options{BindAddress: "0"},
		WebhookServer: webhook.NewServer(webhook.Options{
			Host: hooks.LocalServingHost, Port: hooks.LocalServingPort, CertDir: hooks.LocalServingCertDir}),
	})
	must(err)
	must(setUp(manager))
	running, stop := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() { stopped <- manager.Start(running) }()
	defer func() { stop(); must(<-stopped) }()
	eventually("the webhooks answer", func() bool {
		w := &Widget{ObjectMeta: named("probe")}
		err := api.Create(ctx, w, client.DryRunAll)
		if err != nil {
			fmt.Println("waiting for the webhooks:", err)
		}
		return err == nil && w.Spec.Size != 0
	})
	return m.Run()
}

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func TestWidgetIsDefaultedReconciledAndFinalized(t *testing.T) {
	w := &Widget{ObjectMeta: named("first"), Spec: WidgetSpec{Image: "web:v1"}}
	must(api.Create(ctx, w))
	if w.Spec.Size != 2 {
		t.Fatalf("size is %d, want the webhook's default 2", w.Spec.Size)
	}
	must(api.Patch(ctx, w, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"size":3}}`))))
	eventually("the status is current", func() bool { return get(w) == nil && w.Status.ObservedGeneration == 2 })
	d := &appsv1.Deployment{ObjectMeta: named("first")}
	eventually("the Deployment is scaled", func() bool { return get(d) == nil && *d.Spec.Replicas == 3 })
	if *withControllers {
		eventually("its pods are ready", func() bool { return get(d) == nil && d.Status.ReadyReplicas == 3 })
	}
	must(api.Delete(ctx, w))
	eventually("the Widget is gone", func() bool { return apierrors.IsNotFound(get(w)) })
	if *withControllers {
		eventually("the Deployment is collected", func() bool { return apierrors.IsNotFound(get(d)) })
		return
	}
	if must(get(d)); d.Status.ObservedGeneration != 0 {
		t.Fatal("a controller has written the Deployment's status")
	}
}

func TestInvalidWidgetsAreRejected(t *testing.T) {
	for message, spec := range map[string]WidgetSpec{
		"the tag latest is not allowed": {Image: "web:latest"},
		"at most ten":                   {Image: "web:v1", Size: 11},
	} {
		err := api.Create(ctx, &Widget{ObjectMeta: named("bad"), Spec: spec})
		if err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("got %v, want %q", err, message)
		}
	}
}

func TestUsersAndTokensObeyRoles(t *testing.T) {
	user, err := environment.AddUser(envtest.User{Name: "jane", Groups: []string{"readers"}}, nil)
	must(err)
	account := &corev1.ServiceAccount{ObjectMeta: named("robot")}
	must(api.Create(ctx, account))
	token := &authenticationv1.TokenRequest{}
	must(api.SubResource("token").Create(ctx, account, token))
	robot := rest.AnonymousClientConfig(environment.Config)
	robot.BearerToken = token.Status.Token
	list := func(config *rest.Config) error {
		c, err := client.New(config, client.Options{})
		must(err)
		return c.List(ctx, &WidgetList{}, client.InNamespace("default"))
	}
	for _, config := range []*rest.Config{user.Config(), robot} {
		if err := list(config); !apierrors.IsForbidden(err) {
			t.Fatalf("got %v, want Forbidden", err)
		}
	}
	must(api.Create(ctx, &rbacv1.Role{ObjectMeta: named("read"), Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"example.com"}, Resources: []string{"widgets"}, Verbs: []string{"list"}}}}))
	must(api.Create(ctx, &rbacv1.RoleBinding{ObjectMeta: named("read"),
		RoleRef:  rbacv1.RoleRef{Kind: "Role", Name: "read"},
		Subjects: []rbacv1.Subject{{Kind: "Group", Name: "readers"}, {Kind: "ServiceAccount", Name: "robot"}}}))
	eventually("both may list", func() bool { return list(user.Config()) == nil && list(robot) == nil })
}

func TestPodNeedsNoServiceAccount(t *testing.T) {
	pod := &corev1.Pod{ObjectMeta: named("plain"), Spec: corev1.PodSpec{
		ServiceAccountName: "absent", Containers: []corev1.Container{{Name: "main", Image: "web:v1"}}}}
	must(api.Create(ctx, pod))
	if len(pod.Spec.Volumes) != 0 {
		t.Fatalf("the pod got volumes: %v", pod.Spec.Volumes)
	}
}
