//go:build kube

package kube

import (
	"context"
	cryptotls "crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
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

	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/tls/tlstest"
)

// registryMachines stand in for kubelet, kube-proxy and the controller of endpoints. They run the pods of the
// integrated registry, and lead connections to the pods that the Service selects.
type registryMachines struct {
	t       *testing.T
	admin   *rest.Config
	cluster dynamic.Interface
	volumes string // has a directory with the storage of each pod
	shared  string // the storage of all pods, or "" for an emptyDir
	ca      tlstest.Pair

	mu        sync.Mutex        // guards the rest
	addresses map[string]string // by pod
	endpoints []string
	published []string // the pods in the EndpointSlice
	oldPods   map[string]*httptest.Server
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
		addresses: map[string]string{}, oldPods: map[string]*httptest.Server{}, ca: tlstest.NewCA(t, "service CA"),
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

	_, namedPort := at(service.Object, "spec.ports.0.targetPort").(string)
	var selected []string
	for _, pod := range pods.Items {
		name, old := pod.GetName(), pod.GetLabels()["pod-template-hash"] != ""
		if old {
			err = errors.Join(err, m.keepLocked(ctx, name))
		}
		if old && namedPort {
			continue
		}
		if m.addresses[name] != "" && labels.SelectorFromSet(selector).Matches(labels.Set(pod.GetLabels())) {
			m.endpoints, selected = append(m.endpoints, m.addresses[name]), append(selected, name)
		}
	}
	return errors.Join(err, m.publishLocked(ctx, selected))
}

// publishLocked writes the EndpointSlice. Its addresses are invented, because it must not have those of loopback.
func (m *registryMachines) publishLocked(ctx context.Context, pods []string) error {
	if slices.Equal(pods, m.published) {
		return nil
	}

	endpoints := ""
	for i, pod := range pods {
		endpoints += fmt.Sprintf("{addresses: [192.0.2.%d], conditions: {ready: true}, targetRef: {name: %s}},", i+1, pod)
	}
	slice := fmt.Appendf(nil, `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: image-registry, labels: {kubernetes.io/service-name: image-registry}}
addressType: IPv4
ports: [{port: 5000}]
endpoints: [%s]`, endpoints)

	_, err := clientFor(m.cluster, "discovery.k8s.io", "endpointslices", registryNamespace).
		Patch(ctx, "image-registry", types.ApplyPatchType, slice, metav1.PatchOptions{FieldManager: "test"})
	if err == nil {
		m.published = pods
	}
	return err
}

// keepLocked starts a pod of the integrated registry, or restarts its container if the administrator has killed it.
func (m *registryMachines) keepLocked(ctx context.Context, pod string) error {
	server := m.oldPods[pod]
	if server == nil {
		return m.startLocked(ctx, pod)
	}

	if killed := filepath.Join(m.volumes, pod+".killed"); os.Remove(killed) == nil {
		server.Config.SetKeepAlivesEnabled(false) // as a graceful stop does
	}
	return nil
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

	ip := fmt.Sprintf("127.%d.%d.%d", 1+rand.N(254), rand.N(256), 1+rand.N(254))
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ip+":5000")
	if err != nil {
		return err
	}
	server := httptest.NewUnstartedServer(integratedPod{storage, dynamic.NewForConfigOrDie(own), m.cluster})
	_ = server.Listener.Close()
	server.Listener = listener
	certificate := m.ca.Issue(m.t, tlstest.Template(pod, standby.ServiceHost)).TLS()
	server.TLS = &cryptotls.Config{Certificates: []cryptotls.Certificate{certificate}}
	server.StartTLS()
	m.t.Cleanup(server.Close)
	m.addresses[pod], m.oldPods[pod] = listener.Addr().String(), server

	ready := `{"status": {"phase": "Running", "podIP": "` + ip + `", "conditions": [{"type": "Ready", "status": "True"}]}}`
	_, err = m.objects("pods").Patch(ctx, pod, types.MergePatchType, []byte(ready), metav1.PatchOptions{}, "status")
	return err
}

// started records the address of a pod that the test has started itself.
func (m *registryMachines) started(pod, address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addresses[pod] = address
}

// podAt returns the name of the pod with an address. replaced is true for a pod of the integrated registry that has
// lost the Service.
func (m *registryMachines) podAt(address string) (pod string, replaced bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for pod, own := range m.addresses {
		if own == address {
			return pod, m.oldPods[pod] != nil && !slices.Contains(m.endpoints, address)
		}
	}
	return "no pod", false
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
