//go:build kube

package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"
)

const registryNamespace = "openshift-image-registry"

// A registryOperator is a stand-in for OpenShift's cluster-image-registry-operator. Like the real one:
//
//   - It runs while its Deployment has replicas.
//   - It sets its own conditions of the Config, and never removes others.
//   - It copies all conditions that end with Degraded into the ClusterOperator, without delay.
//   - For Managed, it creates the Deployment image-registry. For Removed, it deletes the Service.
type registryOperator struct{ client dynamic.Interface }

// startRegistryOperator runs the stand-in until the test ends.
func startRegistryOperator(t *testing.T, o objects) {
	t.Helper()
	o.Apply(deploymentNamed("cluster-image-registry-operator"))
	o.Apply(`{"apiVersion": "v1", "kind": "List", "items": [
		{"apiVersion": "imageregistry.operator.openshift.io/v1", "kind": "Config", "metadata": {"name": "cluster"},
			"spec": {"managementState": "Managed", "replicas": 3, "storage": {"managementState": "Managed", "pvc": {}}}},
		{"apiVersion": "config.openshift.io/v1", "kind": "ClusterOperator", "metadata": {"name": "image-registry"},
			"spec": {}}]}`)
	server, err := clientcmd.BuildConfigFromFlags("", o.Admin)
	if err != nil {
		t.Fatal(err)
	}
	r := registryOperator{dynamic.NewForConfigOrDie(server)}
	var running sync.WaitGroup
	running.Go(func() {
		for logged := ""; t.Context().Err() == nil; <-time.After(time.Second) {
			if err := r.sync(t.Context()); err != nil && err.Error() != logged {
				logged = err.Error()
				t.Logf("OpenShift's operator: %v", err)
			}
		}
	})
	t.Cleanup(running.Wait)
}

func deploymentNamed(name string) string {
	return fmt.Sprintf(`{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": %q, "namespace": %q},
		"spec": {"selector": {"matchLabels": {"name": %[1]q}}, "template": {"metadata": {"labels": {"name": %[1]q}},
			"spec": {"containers": [{"name": "main", "image": "none"}]}}}}`, name, registryNamespace)
}

func (r registryOperator) objects(group, plural string) dynamic.NamespaceableResourceInterface {
	return r.client.Resource(schema.GroupVersionResource{Group: group, Version: "v1", Resource: plural})
}

func (r registryOperator) sync(ctx context.Context) error {
	deployments := r.objects("apps", "deployments").Namespace(registryNamespace)
	own, err := deployments.Get(ctx, "cluster-image-registry-operator", metav1.GetOptions{})
	if err != nil || at(own.Object, "spec.replicas") == int64(0) {
		return err
	}
	configs := r.objects("imageregistry.operator.openshift.io", "configs")
	config, err := configs.Get(ctx, "cluster", metav1.GetOptions{})
	if err != nil {
		return err
	}
	state := at(config.Object, "spec.managementState")
	switch state {
	case "Managed":
		_, err = deployments.Patch(ctx, "image-registry", types.ApplyPatchType, []byte(deploymentNamed("image-registry")),
			metav1.PatchOptions{FieldManager: "operator"})
	case "Removed":
		err = r.objects("", "services").Namespace(registryNamespace).Delete(ctx, "image-registry", metav1.DeleteOptions{})
	}
	conditions, _, _ := unstructured.NestedSlice(config.Object, "status", "conditions")
	conditions = slices.DeleteFunc(conditions, func(c any) bool { return at(c, "type") == "Degraded" })
	conditions = append(conditions, map[string]any{
		"type": "Degraded", "status": "False", "reason": state, "lastTransitionTime": "2026-01-01T00:00:00Z",
	})
	config.Object["status"] = map[string]any{
		"conditions": conditions, "storage": map[string]any{}, "storageManaged": false,
	}
	_, statusErr := configs.UpdateStatus(ctx, config, metav1.UpdateOptions{})
	return errors.Join(err, statusErr, r.summarize(ctx, conditions))
}

func (r registryOperator) summarize(ctx context.Context, conditions []any) error {
	status, messages := "False", []string{}
	for _, c := range conditions {
		if !strings.HasSuffix(at(c, "type").(string), "Degraded") {
			continue
		}
		if at(c, "status") == "True" {
			status = "True"
		}
		if message, is := at(c, "message").(string); is {
			messages = append(messages, message)
		}
	}
	patch := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "Degraded", "status": %q, "message": %q,
		"lastTransitionTime": "2026-01-01T00:00:00Z"}]}}`, status, strings.Join(messages, "\n"))
	_, err := r.objects("config.openshift.io", "clusteroperators").
		Patch(ctx, "image-registry", types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	return err
}
