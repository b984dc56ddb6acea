package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube"
)

// readState returns the facts that decide whether Skerry is in standby.
func (w *Watch) readState(ctx context.Context) (f Facts, err error) {
	services, err := w.list(ctx, "", "services", named(registryName)) // Skerry may list Services, but not get them
	if err != nil {
		return f, err
	}
	for _, s := range services {
		f.selector, _, _ = unstructured.NestedStringMap(s.Object, "spec", "selector")
		f.ownService = s.GetLabels()[nameLabel] != ""
		f.namedPort = hasNamedPort(s)
	}
	f.old, err = w.readDeployment(ctx)
	if err != nil && !f.Pinned() { // without a pin, Skerry serves in any case
		f.unread = err
		return f, nil
	}
	return f, err
}

func hasNamedPort(service unstructured.Unstructured) bool {
	ports, _, _ := unstructured.NestedSlice(service.Object, "spec", "ports")
	if len(ports) == 0 {
		return false
	}
	first, _ := ports[0].(map[string]any)
	_, named := first["targetPort"].(string)
	return named
}

// readDeployment returns the integrated registry without its pods, or nil if it is gone.
func (w *Watch) readDeployment(ctx context.Context) (*oldRegistry, error) {
	found, err := w.objects("apps", "deployments", namespace).Get(ctx, registryName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil //nolint:nilnil // nil means that there is none
	}
	var d struct {
		Spec struct {
			Paused   bool                   `json:"paused"`
			Template corev1.PodTemplateSpec `json:"template"`
		} `json:"spec"`
	}
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(found.Object, &d)
	}
	if err != nil {
		return nil, fmt.Errorf("read the Deployment %s: %w", registryName, err)
	}
	old := &oldRegistry{paused: d.Spec.Paused, settings: map[string]string{}}
	pod := d.Spec.Template.Spec
	if a := pod.Affinity; a != nil && a.PodAntiAffinity != nil {
		old.repels = len(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
	}
	for _, c := range pod.Containers {
		for _, variable := range c.Env {
			old.settings[variable.Name] = variable.Value
		}
	}
	return old, nil
}

// readDetails adds the facts for the status.
func (w *Watch) readDetails(ctx context.Context, f *Facts) {
	_, err := w.objects("admissionregistration.k8s.io", "validatingwebhookconfigurations", "").
		Get(ctx, fenceName, metav1.GetOptions{})
	f.fence = err == nil
	if err != nil && !apierrors.IsNotFound(err) {
		f.unread = errors.Join(f.unread, fmt.Errorf("read the fence: %w", err))
	}
	if f.underWay() {
		f.unread = errors.Join(f.unread, w.readPods(ctx, f), w.readRoute(ctx, f))
	}
	if f.old != nil {
		f.unchecked = w.readEndpoints(ctx, f)
	}
	if f.Standby() {
		f.unchecked = errors.Join(f.unchecked, w.readGuard(ctx, f))
	}
}

func (w *Watch) readGuard(ctx context.Context, f *Facts) error {
	found, err := w.objects("admissionregistration.k8s.io", "validatingadmissionpolicies", "").List(ctx, named(guardName))
	if apierrors.IsNotFound(err) { // the operator reports a missing policy
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the admission policy: %w", err)
	}

	for _, policy := range found.Items {
		f.unguarded = policy.GetAnnotations()[componentNote] == ""
	}
	return nil
}

func (w *Watch) readEndpoints(ctx context.Context, f *Facts) error {
	ofService := metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=" + registryName}
	found, err := w.list(ctx, "discovery.k8s.io", "endpointslices", ofService)
	if err != nil {
		return err
	}
	f.noEndpoints = !slices.ContainsFunc(found, hasReadyEndpoint)
	return nil
}

// hasReadyEndpoint reports whether an EndpointSlice takes connections. If the pods lack a named port, it lists them
// without any port.
func hasReadyEndpoint(slice unstructured.Unstructured) bool {
	ports, _, _ := unstructured.NestedSlice(slice.Object, "ports")
	endpoints, _, _ := unstructured.NestedSlice(slice.Object, "endpoints")
	return len(ports) > 0 && slices.ContainsFunc(endpoints, func(e any) bool {
		fields, _ := e.(map[string]any)
		ready, stated, _ := unstructured.NestedBool(fields, "conditions", "ready")
		return ready || !stated
	})
}

func (w *Watch) readPods(ctx context.Context, f *Facts) error {
	pods, err := w.list(ctx, "", "pods", metav1.ListOptions{LabelSelector: sharedLabel})
	slices.SortStableFunc(pods, func(a, b unstructured.Unstructured) int {
		return b.GetCreationTimestamp().Compare(a.GetCreationTimestamp().Time)
	})
	for _, p := range pods {
		phase, _, _ := unstructured.NestedString(p.Object, "status", "phase")
		ended := p.GetDeletionTimestamp() != nil || phase == "Failed" || phase == "Succeeded"
		switch {
		case p.GetName() == w.pod:
			f.own = p.GetLabels()
		case f.old != nil && p.GetLabels()[hashLabel] != "" && !ended:
			ip, _, _ := unstructured.NestedString(p.Object, "status", "podIP")
			f.old.pods = append(f.old.pods, oldPod{p.GetName(), ip, p.GetLabels()})
		}
	}
	return err
}

func (w *Watch) readRoute(ctx context.Context, f *Facts) error {
	routes, err := w.list(ctx, "route.openshift.io", "routes", named(routeName))
	for _, r := range routes {
		if to, _, _ := unstructured.NestedString(r.Object, "spec", "to", "name"); to == nodesService {
			f.route, _, _ = unstructured.NestedString(r.Object, "spec", "host")
		}
	}
	return err
}

func (w *Watch) objects(group, plural, inNamespace string) kube.Objects {
	return w.cluster.Objects(kube.Resource{Group: group, Version: "v1", Resource: plural}).Namespace(inNamespace)
}

// list returns objects of the registry's namespace. There are none if their kind does not exist.
func (w *Watch) list(
	ctx context.Context, group, plural string, which metav1.ListOptions,
) ([]unstructured.Unstructured, error) {
	found, err := w.objects(group, plural, namespace).List(ctx, which)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", plural, err)
	}
	return found.Items, nil
}

func named(name string) metav1.ListOptions {
	return metav1.ListOptions{FieldSelector: "metadata.name=" + name}
}
