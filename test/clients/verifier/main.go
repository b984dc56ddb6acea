// Verifier checks a release of OpenShift with the code of the Cluster Version Operator: verifier DIGEST KEYS OBJECTS.
// KEYS is the file of a release with the ConfigMap release-verification. OBJECTS is a file with the objects that a
// cluster has. The exit code is 1 unless a signature among these objects is valid.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/openshift/library-go/pkg/manifest"
	"github.com/openshift/library-go/pkg/verify"
	"github.com/openshift/library-go/pkg/verify/store/configmap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err, errors.Unwrap(err))
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 {
		return errors.New("usage: verifier DIGEST KEYS OBJECTS")
	}
	keys, err := manifest.ManifestsFromFiles(args[1:2])
	if err != nil {
		return err
	}
	objects, err := manifest.ManifestsFromFiles(args[2:])
	if err != nil {
		return err
	}
	v, err := verify.NewFromManifests(keys, func() (*http.Client, error) { return nil, errors.New("no network") })
	if err != nil || v == nil {
		return fmt.Errorf("%s has no keys: %w", args[1], err)
	}
	v.AddStore(configmap.NewStore(configMapLister{objects: objects}, nil))
	return v.Verify(context.Background(), args[0])
}

// A configMapLister can only list its ConfigMaps.
type configMapLister struct {
	typed.ConfigMapInterface
	objects   []manifest.Manifest
	namespace string
}

func (c configMapLister) ConfigMaps(namespace string) typed.ConfigMapInterface {
	c.namespace = namespace
	return c
}

func (c configMapLister) List(_ context.Context, o metav1.ListOptions) (*corev1.ConfigMapList, error) {
	selector, err := labels.Parse(o.LabelSelector)
	if err != nil {
		return nil, err
	}
	var list corev1.ConfigMapList
	for _, m := range c.objects {
		if m.GVK.Kind != "ConfigMap" || m.Obj.GetNamespace() != c.namespace ||
			!selector.Matches(labels.Set(m.Obj.GetLabels())) {
			continue
		}
		var one corev1.ConfigMap
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(m.Obj.Object, &one); err != nil {
			return nil, err
		}
		list.Items = append(list.Items, one)
	}
	return &list, nil
}
