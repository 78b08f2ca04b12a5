module skiff.test/operator

go 1.25.0

// The Kubernetes libraries have the versions of tests/conformance, so that both share Go's cache.
require (
	k8s.io/api v0.35.0
	k8s.io/apimachinery v0.35.0
	k8s.io/client-go v0.35.0
	sigs.k8s.io/controller-runtime v0.23.0
)
