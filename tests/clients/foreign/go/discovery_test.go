package client_test

import (
	"slices"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
)

func TestTheServerTellsWhatItHas(t *testing.T) {
	client := clientOf(t, config(t)).Discovery()
	version, err := client.ServerVersion()
	check(t, err)
	equal(t, version.Major+"."+version.Minor, "1.37")
	groups, resources, err := client.ServerGroupsAndResources()
	check(t, err)
	t.Log(len(groups), "groups,", len(resources), "versions of groups")
	paths, err := client.OpenAPIV3().Paths()
	check(t, err)
	for path, document := range paths {
		if _, err := document.Schema("application/json"); err != nil {
			t.Error(path, err)
		}
	}
	_, err = client.OpenAPISchema()
	check(t, err)
}

func TestWordsAreMappedToResources(t *testing.T) {
	client := memory.NewMemCacheClient(clientOf(t, config(t)).Discovery())
	mapper := restmapper.NewShortcutExpander(
		restmapper.NewDeferredDiscoveryRESTMapper(client), client, nil)
	for word, kind := range map[string]string{
		"deploy": "Deployment", "svc": "Service", "pods": "Pod", "node": "Node",
		"crd": "CustomResourceDefinition", "hpa": "HorizontalPodAutoscaler"} {
		found, err := mapper.KindFor(schema.GroupVersionResource{Resource: word})
		check(t, err)
		equal(t, found.Kind, kind)
	}
	mapping, err := mapper.RESTMapping(schema.GroupKind{Group: "apps", Kind: "ReplicaSet"})
	check(t, err)
	equal(t, mapping.Resource.Resource, "replicasets")
	equal(t, mapping.Scope.Name(), meta.RESTScopeNameNamespace)
	all, _ := restmapper.NewDiscoveryCategoryExpander(client).Expand("all")
	equal(t, slices.Contains(all, schema.GroupResource{Group: "batch", Resource: "jobs"}), true)
}

// The garbage collector, quotas and operators do this: an informer for whatever can be watched.
func TestEverythingCanBeWatched(t *testing.T) {
	client, err := dynamic.NewForConfig(config(t))
	check(t, err)
	partial, err := metadata.NewForConfig(config(t))
	check(t, err)
	lists, err := clientOf(t, config(t)).Discovery().ServerPreferredResources()
	check(t, err)
	watchable := discovery.SupportsAllVerbs{Verbs: []string{"list", "watch"}}
	resources, err := discovery.GroupVersionResources(discovery.FilteredBy(watchable, lists))
	check(t, err)
	whole := dynamicinformer.NewDynamicSharedInformerFactory(client, 0)
	parts := metadatainformer.NewSharedInformerFactory(partial, 0)
	for resource := range resources {
		whole.ForResource(resource).Informer()
		parts.ForResource(resource).Informer()
	}
	whole.Start(t.Context().Done())
	parts.Start(t.Context().Done())
	whole.WaitForCacheSync(t.Context().Done())
	parts.WaitForCacheSync(t.Context().Done())
	t.Log(len(resources), "resources are watched")
	for resource := range resources {
		objects, err := whole.ForResource(resource).Lister().List(labels.Everything())
		check(t, err)
		metas, err := parts.ForResource(resource).Lister().List(labels.Everything())
		check(t, err)
		if resource.Resource != "events" && resource.Resource != "leases" {
			equal(t, len(objects), len(metas))
		}
	}
}

func TestObjectsWithoutTypes(t *testing.T) {
	_, namespace := space(t)
	client, err := dynamic.NewForConfig(config(t))
	check(t, err)
	maps := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}).
		Namespace(namespace)
	body := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "a"}}}
	made, err := maps.Create(t.Context(), body, metav1.CreateOptions{})
	check(t, err)
	check(t, unstructured.SetNestedField(made.Object, "1", "data", "x"))
	_, err = maps.Update(t.Context(), made, metav1.UpdateOptions{})
	check(t, err)
	check(t, unstructured.SetNestedField(body.Object, "2", "data", "y"))
	applied, err := maps.Apply(t.Context(), "a", body, metav1.ApplyOptions{FieldManager: "anna"})
	check(t, err)
	data, _, err := unstructured.NestedStringMap(applied.Object, "data")
	check(t, err)
	equal(t, len(data), 2)
	check(t, maps.Delete(t.Context(), "a", metav1.DeleteOptions{}))
}

// As a program in a pod does.
func TestATokenSaysWhoAsks(t *testing.T) {
	client, namespace := space(t)
	eventually(t, "there is an account", func() bool {
		_, err := client.CoreV1().ServiceAccounts(namespace).Get(t.Context(), "default",
			metav1.GetOptions{})
		return err == nil
	})
	token, err := client.CoreV1().ServiceAccounts(namespace).CreateToken(t.Context(), "default",
		&authenticationv1.TokenRequest{}, metav1.CreateOptions{})
	check(t, err)
	inside := rest.AnonymousClientConfig(config(t))
	inside.BearerToken = token.Status.Token
	self, err := clientOf(t, inside).AuthenticationV1().SelfSubjectReviews().Create(t.Context(),
		&authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	check(t, err)
	equal(t, self.Status.UserInfo.Username, "system:serviceaccount:"+namespace+":default")
}
