// A controller-runtime operator that gives each Widget a Secret and a Service.
//
// Bug: it takes the Secret as proof that the Service exists.
//
// It is built in bindings/go/example, which has its dependencies.
package main

import (
	"context"
	"flag"
	"log"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

var corrected = flag.Bool("corrected", false, "run without the bug")

func newWidget() *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{
		TypeMeta: metav1.TypeMeta{APIVersion: "example.com/v1", Kind: "Widget"}}
}

type reconciler struct{ client.Client }

func (r reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	if err := r.Get(ctx, request.NamespacedName, newWidget()); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	name := metav1.ObjectMeta{Namespace: request.Namespace, Name: request.Name}
	err := r.Get(ctx, request.NamespacedName, &corev1.Secret{})
	if apierrors.IsNotFound(err) {
		err = r.Create(ctx, &corev1.Secret{ObjectMeta: name})
	} else if !*corrected {
		return ctrl.Result{}, err
	}
	if client.IgnoreAlreadyExists(err) != nil {
		return ctrl.Result{}, err
	}
	service := &corev1.Service{ObjectMeta: name}
	service.Spec.Ports = []corev1.ServicePort{{Port: 5432}}
	return ctrl.Result{}, client.IgnoreAlreadyExists(r.Create(ctx, service))
}

func main() {
	flag.Parse()
	ctrl.SetLogger(funcr.New(func(prefix, line string) { log.Print(prefix, line) }, funcr.Options{}))
	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(),
		ctrl.Options{Metrics: metrics.Options{BindAddress: "0"}})
	if err == nil {
		err = ctrl.NewControllerManagedBy(manager).For(newWidget()).
			Complete(reconciler{manager.GetClient()})
	}
	if err == nil {
		err = manager.Start(ctrl.SetupSignalHandler())
	}
	if err != nil {
		log.Fatal(err)
	}
}
