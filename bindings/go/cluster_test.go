package skifftest_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	batchclient "k8s.io/client-go/kubernetes/typed/batch/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"skiff.dev/skifftest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func configMaps(credentials skifftest.Credentials) coreclient.ConfigMapInterface {
	return coreclient.NewForConfigOrDie(credentials.Config()).ConfigMaps("default")
}

func create(ctx context.Context, credentials skifftest.Credentials, name string) error {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}
	_, err := configMaps(credentials).Create(ctx, object, metav1.CreateOptions{})
	return err
}

func exists(t *testing.T, cluster *skifftest.Cluster, name string) bool {
	_, err := configMaps(cluster.Credentials).Get(t.Context(), name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		check(t, err)
	}
	return err == nil
}

func running(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func TestEachTestHasItsOwnCluster(t *testing.T) {
	pids := make([]int, 4)
	t.Run("group", func(t *testing.T) {
		for i := range pids {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				cluster := skifftest.Start(t, skifftest.Options{})
				pids[i] = cluster.PID
				check(t, create(t.Context(), cluster.Credentials, "same-name"))
				text, err := os.ReadFile(cluster.KubeconfigPath)
				check(t, err)
				if string(text) != cluster.Kubeconfig {
					t.Errorf("%s differs from Kubeconfig", cluster.KubeconfigPath)
				}
			})
		}
	})
	if slices.ContainsFunc(pids, running) {
		t.Errorf("one of the clusters %v outlived its test", pids)
	}
}

func TestClusterEndsWithAKilledTest(t *testing.T) {
	if os.Getenv("SKIFFTEST_CHILD") != "" {
		fmt.Println(skifftest.Start(t, skifftest.Options{}).PID)
		_, _ = io.ReadAll(os.Stdin)
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "SKIFFTEST_CHILD=1")
	_, err := child.StdinPipe()
	check(t, err)
	stdout, err := child.StdoutPipe()
	check(t, err)
	check(t, child.Start())
	var pid int
	_, err = fmt.Fscan(bufio.NewReader(stdout), &pid)
	check(t, err)
	if !running(pid) {
		t.Fatalf("the cluster %d is not running", pid)
	}
	check(t, child.Process.Kill())
	_ = child.Wait()
	check(t, wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, time.Minute, true,
		func(context.Context) (bool, error) { return !running(pid), nil }))
}

func TestFailedStartNamesItsCause(t *testing.T) {
	for want, options := range map[string]skifftest.Options{
		"SKIFF_BINARY":       {Binary: "/nonexistent/skiff"},
		"skiff test start":   {Binary: "true"},
		"missing.yaml":       {Manifests: []string{"missing.yaml"}},
		"no-such-controller": {ControllersOff: []string{"no-such-controller"}},
	} {
		if _, err := skifftest.New(options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestCloseReportsAClusterThatDied(t *testing.T) {
	cluster, err := skifftest.New(skifftest.Options{})
	check(t, err)
	process, err := os.FindProcess(cluster.PID)
	check(t, err)
	check(t, process.Kill())
	for range 2 {
		if err := cluster.Close(); err == nil || !strings.Contains(err.Error(), "killed") {
			t.Errorf("got %v, want the signal", err)
		}
	}
}

func TestOptionsDecideWhetherAJobCompletes(t *testing.T) {
	for name, test := range map[string]struct {
		options           skifftest.Options
		active, succeeded int32
	}{
		"default":               {skifftest.Options{}, 0, 1},
		"NoAutoComplete":        {skifftest.Options{NoAutoComplete: true}, 1, 0},
		"no nodes":              {skifftest.Options{Nodes: -1}, 1, 0},
		"NoWorkloadControllers": {skifftest.Options{NoWorkloadControllers: true}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			test.options.VirtualClock = true
			cluster := skifftest.Start(t, test.options)
			jobs := batchclient.NewForConfigOrDie(cluster.Config()).Jobs("default")
			job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Name: "migrate"}}
			job.Spec.Template.Spec = corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever,
				Containers: []corev1.Container{{Name: "main", Image: "migrate"}}}
			_, err := jobs.Create(t.Context(), job, metav1.CreateOptions{})
			check(t, err)
			check(t, cluster.Advance(t.Context(), time.Hour))
			job, err = jobs.Get(t.Context(), "migrate", metav1.GetOptions{})
			check(t, err)
			if job.Status.Active != test.active || job.Status.Succeeded != test.succeeded {
				t.Errorf("unexpected status %+v", job.Status)
			}
		})
	}
}

func TestControlAPI(t *testing.T) {
	ctx := t.Context()
	cluster := skifftest.Start(t, skifftest.Options{VirtualClock: true, Seed: 1<<64 - 1})
	if cluster.Seed != 1<<64-1 {
		t.Errorf("the seed is %d", cluster.Seed)
	}
	check(t, cluster.Save(ctx, "empty"))
	check(t, cluster.InjectFault(ctx, skifftest.Fault{
		"kind": "failWrites", "count": 1, "objectKind": "configmaps", "error": "Forbidden"}))
	if err := create(ctx, cluster.Credentials, "settings"); !apierrors.IsForbidden(err) {
		t.Errorf("got %v, want the injected error", err)
	}
	check(t, create(ctx, cluster.Credentials, "settings"))
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	check(t, cluster.Settle(limited))
	check(t, cluster.AssertIdle(ctx, time.Hour))
	check(t, cluster.Restore(ctx, "empty"))
	if exists(t, cluster, "settings") {
		t.Error("the ConfigMap survived the restore")
	}
	check(t, cluster.DeleteSaved(ctx, "empty"))
	if err := cluster.Restore(ctx, "empty"); !apierrors.IsNotFound(err) {
		t.Errorf("got %v, want NotFound", err)
	}
	if err := cluster.InjectFault(ctx, skifftest.Fault{"kind": "flood"}); !apierrors.IsBadRequest(err) {
		t.Errorf("got %v, want BadRequest", err)
	}
	if state, err := cluster.Inspect(ctx); err != nil || state["scheduler"] == nil {
		t.Errorf("got %v and %v, want the scheduler's state", state, err)
	}
}

func TestFaultsAffectOneClient(t *testing.T) {
	ctx := t.Context()
	cluster := skifftest.Start(t, skifftest.Options{})
	client, err := cluster.Client(ctx, "operator", skifftest.ClientOptions{QuietPeriod: time.Second})
	check(t, err)
	check(t, client.SetFault(ctx, "lost-reply:1"))
	check(t, create(ctx, cluster.Credentials, "bystander"))
	if err := create(ctx, client.Credentials, "lost"); !apierrors.IsTimeout(err) {
		t.Errorf("got %v, want a timeout", err)
	}
	record, err := client.Record(ctx)
	check(t, err)
	written := func(entry skifftest.Entry) bool { return entry.Type == "write" && entry.Name == "lost" }
	if !exists(t, cluster, "lost") || !slices.ContainsFunc(record.Entries, written) {
		t.Errorf("the write was not stored and recorded: %+v", record)
	}

	check(t, client.SetFault(ctx, "crash:1"))
	process, kill := context.WithCancel(ctx)
	defer kill()
	go func() { _ = create(process, client.Credentials, "unanswered") }()
	if crashed, err := client.AwaitCrash(ctx, time.Minute); err != nil || !crashed {
		t.Fatalf("got %v and %v, want a crash", crashed, err)
	}
	kill()
	check(t, client.Restart(ctx))
	if err := create(ctx, client.Credentials, "unanswered"); !apierrors.IsAlreadyExists(err) {
		t.Errorf("got %v, want AlreadyExists", err)
	}
}
