//go:build kube

package kube

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// registryMachines stand in for kubelet and kube-proxy. They run the pods of the integrated registry, and lead
// connections to the pods that the Service selects.
type registryMachines struct {
	t       *testing.T
	admin   *rest.Config
	cluster dynamic.Interface
	volumes string // has a directory with the storage of each pod
	shared  string // the storage of all pods, or "" for an emptyDir

	mu        sync.Mutex        // guards the rest
	addresses map[string]string // by pod
	endpoints []string
}

func startMachines(t *testing.T, kubeconfig, shared string) *registryMachines {
	t.Helper()
	admin, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	admin.QPS = -1
	m := &registryMachines{
		t: t, admin: admin, cluster: dynamic.NewForConfigOrDie(admin), volumes: t.TempDir(), shared: shared,
		addresses: map[string]string{},
	}
	var running sync.WaitGroup
	running.Go(func() {
		for ; t.Context().Err() == nil; <-time.After(200 * time.Millisecond) {
			if err := m.sync(t.Context()); err != nil && t.Context().Err() == nil {
				t.Logf("the machines: %v", err)
			}
		}
	})
	t.Cleanup(running.Wait)
	return m
}

func (m *registryMachines) objects(plural string) dynamic.ResourceInterface {
	return clientFor(m.cluster, "", plural, registryNamespace)
}

func (m *registryMachines) sync(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endpoints = nil
	service, err := m.objects("services").Get(ctx, "image-registry", metav1.GetOptions{})
	if err != nil {
		return err
	}
	selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	pods, err := m.objects("pods").List(ctx, metav1.ListOptions{LabelSelector: "docker-registry=default"})
	if err != nil {
		return err
	}
	for _, pod := range pods.Items {
		name := pod.GetName()
		if m.addresses[name] == "" && pod.GetLabels()["pod-template-hash"] != "" {
			err = errors.Join(err, m.startLocked(ctx, name))
		}
		if m.addresses[name] != "" && labels.SelectorFromSet(selector).Matches(labels.Set(pod.GetLabels())) {
			m.endpoints = append(m.endpoints, m.addresses[name])
		}
	}
	return err
}

// startLocked starts a pod of the integrated registry, with a token that names the pod.
func (m *registryMachines) startLocked(ctx context.Context, pod string) error {
	token, err := m.objects("serviceaccounts").Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "metadata": map[string]any{"name": "registry"},
		"spec": map[string]any{"boundObjectRef": map[string]any{"apiVersion": "v1", "kind": "Pod", "name": pod}},
	}}, metav1.CreateOptions{}, "token")
	if err != nil {
		return err
	}
	own := rest.AnonymousClientConfig(m.admin)
	own.BearerToken = at(token.Object, "status.token").(string)
	storage := filepath.Join(m.volumes, pod)
	if m.shared != "" {
		if err := os.Symlink(m.shared, storage); err != nil {
			return err
		}
	}
	server := httptest.NewTLSServer(integratedPod{storage, dynamic.NewForConfigOrDie(own), m.cluster})
	m.t.Cleanup(server.Close)
	m.addresses[pod] = server.Listener.Addr().String()
	ready := `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}`
	_, err = m.objects("pods").Patch(ctx, pod, types.MergePatchType, []byte(ready), metav1.PatchOptions{}, "status")
	return err
}

// started records the address of a pod that the test has started itself.
func (m *registryMachines) started(pod, address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addresses[pod] = address
}

// dial connects to a random endpoint of the Service.
func (m *registryMachines) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	m.mu.Lock()
	endpoints := m.endpoints
	m.mu.Unlock()
	if len(endpoints) == 0 {
		return nil, errors.New("the Service has no endpoints")
	}
	return new(net.Dialer).DialContext(ctx, network, endpoints[rand.N(len(endpoints))])
}
