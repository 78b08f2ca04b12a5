// Package operator is a small operator in kubebuilder's style: a Widget owns a Deployment.
package operator

import (
	"context"
	"errors"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

const finalizer = "example.com/cleanup"

type WidgetSpec struct {
	Image string `json:"image,omitempty"`
	Size  int32  `json:"size,omitempty"`
}

type WidgetStatus struct {
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

type Widget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              WidgetSpec   `json:"spec,omitempty"`
	Status            WidgetStatus `json:"status,omitempty"`
}

type WidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Widget `json:"items"`
}

func (w *Widget) DeepCopyObject() runtime.Object {
	out := *w
	w.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	return &out
}

func (l *WidgetList) DeepCopyObject() runtime.Object {
	out := &WidgetList{TypeMeta: l.TypeMeta, ListMeta: *l.ListMeta.DeepCopy()}
	for i := range l.Items {
		out.Items = append(out.Items, *l.Items[i].DeepCopyObject().(*Widget))
	}
	return out
}

type widgetWebhook struct{}

func (widgetWebhook) Default(_ context.Context, w *Widget) error {
	if w.Spec.Size == 0 {
		w.Spec.Size = 2
	}
	return nil
}

func (widgetWebhook) ValidateCreate(_ context.Context, w *Widget) (admission.Warnings, error) {
	if strings.HasSuffix(w.Spec.Image, ":latest") {
		return nil, errors.New("the tag latest is not allowed")
	}
	return nil, nil
}

func (h widgetWebhook) ValidateUpdate(ctx context.Context, _, w *Widget) (admission.Warnings, error) {
	return h.ValidateCreate(ctx, w)
}

func (widgetWebhook) ValidateDelete(context.Context, *Widget) (admission.Warnings, error) {
	return nil, nil
}

type reconciler struct{ client.Client }

func (r reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	w := &Widget{}
	if err := r.Get(ctx, request.NamespacedName, w); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !w.DeletionTimestamp.IsZero() {
		controllerutil.RemoveFinalizer(w, finalizer)
		return ctrl.Result{}, r.Update(ctx, w)
	}
	if controllerutil.AddFinalizer(w, finalizer) {
		return ctrl.Result{}, r.Update(ctx, w)
	}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: w.Name}}
	_, err := controllerutil.CreateOrPatch(ctx, r.Client, d, func() error {
		labels := map[string]string{"widget": w.Name}
		d.Spec.Replicas = &w.Spec.Size
		d.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
		d.Spec.Template.Labels = labels
		d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: w.Spec.Image}}
		return ctrl.SetControllerReference(w, d, r.Scheme())
	})
	if err != nil {
		return ctrl.Result{}, err
	}
	w.Status.ObservedGeneration = w.Generation
	return ctrl.Result{}, r.Status().Update(ctx, w)
}

func setUp(manager ctrl.Manager) error {
	return errors.Join(
		ctrl.NewControllerManagedBy(manager).For(&Widget{}).Owns(&appsv1.Deployment{}).
			Complete(reconciler{manager.GetClient()}),
		ctrl.NewWebhookManagedBy(manager, &Widget{}).
			WithDefaulter(widgetWebhook{}).WithValidator(widgetWebhook{}).Complete())
}
