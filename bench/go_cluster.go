// Times a Go test that has a cluster of its own, with skifftest and with envtest. It prints
// "NAME VALUE" lines for skiff-bench, and is built in bindings/go/example.
//
//	go_cluster SKIFF KUBERNETES_BIN ROUNDS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"skiff.dev/skifftest"
)

type starter func() (config *rest.Config, stop func() error, err error)

func startSkiff() (*rest.Config, func() error, error) {
	cluster, err := skifftest.New(skifftest.Options{Binary: os.Args[1]})
	if err != nil {
		return nil, nil, err
	}
	return cluster.Config(), cluster.Close, nil
}

func findProgram(name string) string {
	path, err := exec.LookPath(filepath.Join(os.Args[2], name))
	if err != nil {
		log.Fatalf("SKIPPED: %s is not in SKIFF_KUBERNETES_BIN, or on PATH if that is unset;"+
			" conda-forge has the packages etcd and kubernetes-server", name)
	}
	return path
}

func startEnvtest() (*rest.Config, func() error, error) {
	environment := &envtest.Environment{
		ControlPlaneStartTimeout: 2 * time.Minute, ControlPlaneStopTimeout: 2 * time.Minute}
	environment.ControlPlane.Etcd = &envtest.Etcd{Path: findProgram("etcd")}
	server := environment.ControlPlane.GetAPIServer()
	server.Path = findProgram("kube-apiserver")
	// Without a default route, kube-apiserver needs an address to advertise.
	server.Configure().Set("advertise-address", "192.0.2.1")
	config, err := environment.Start()
	return config, environment.Stop, err
}

// runTest returns the milliseconds until the first write has succeeded, and until the cluster has
// stopped.
func runTest(start starter) (startMs, testMs float64) {
	began := time.Now()
	config, stop, err := start()
	if err != nil {
		log.Fatal(err)
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "settings"}}
	_, err = coreclient.NewForConfigOrDie(config).ConfigMaps("default").
		Create(context.Background(), object, metav1.CreateOptions{})
	startMs = 1000 * time.Since(began).Seconds()
	if stopErr := stop(); err != nil || stopErr != nil {
		log.Fatalf("create: %v; stop: %v", err, stopErr)
	}
	return startMs, 1000 * time.Since(began).Seconds()
}

func main() {
	log.SetFlags(0)
	ctrllog.SetLogger(logr.Discard())
	rounds, err := strconv.Atoi(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	samples := map[string][]float64{}
	measure := func(side string, start starter) {
		startMs, testMs := runTest(start)
		samples[side+".start_ms"] = append(samples[side+".start_ms"], startMs)
		samples[side+".test_ms"] = append(samples[side+".test_ms"], testMs)
	}
	for range rounds {
		measure("real", startEnvtest)
		for range 10 {
			measure("skiff", startSkiff)
		}
	}
	for name, values := range samples {
		slices.Sort(values)
		fmt.Println(name, values[len(values)/2])
	}
}
