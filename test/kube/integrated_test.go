//go:build kube

package kube

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

const integratedHost = "image-registry.openshift-image-registry.svc:5000"

// An integratedPod is a stand-in for a pod of OpenShift's registry. Like the real one:
//
//   - It stores manifests and layers as blobs, in the layout of distribution.
//   - It stores no tags. A push creates an ImageStreamMapping with the pod's token, and a pull reads the stream.
//
// It checks no credentials.
type integratedPod struct {
	storage string
	cluster dynamic.Interface
	// reader has no token of the pod. That ends with the pod, which here has no grace period for its last pulls.
	reader dynamic.Interface
}

func (p integratedPod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := strings.Split(r.URL.Path, "/") // "", v2, PROJECT, STREAM, blobs or manifests, REFERENCE
	project, stream, reference := path[2], path[3], path[5]
	isTag := path[4] == "manifests" && !strings.HasPrefix(reference, "sha256:")
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		if isTag {
			reference = p.resolve(r.Context(), project, stream, reference)
		}
		http.ServeFile(w, r, p.file(reference))
		return
	}
	content, err := io.ReadAll(r.Body)
	if err == nil {
		err = p.store(content)
	}
	if err == nil && isTag {
		err = p.tag(r.Context(), project, stream, reference, hash(string(content)))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusCreated)
}

func (p integratedPod) file(digest string) string {
	hex := strings.TrimPrefix(digest, "sha256:")
	return filepath.Join(p.storage, "docker/registry/v2/blobs/sha256", hex[:2], hex, "data")
}

func (p integratedPod) store(content []byte) error {
	upload, err := os.CreateTemp(filepath.Dir(p.storage), "upload")
	if err != nil {
		return err
	}
	_, err = upload.Write(content)
	file := p.file(hash(string(content)))
	return errors.Join(err, upload.Close(), os.MkdirAll(filepath.Dir(file), 0o700), os.Rename(upload.Name(), file))
}

// resolve returns the image of a tag, or a digest that no blob has.
func (p integratedPod) resolve(ctx context.Context, project, stream, tag string) string {
	found, err := clientFor(p.reader, "image.openshift.io", "imagestreams", project).Get(ctx, stream, metav1.GetOptions{})
	if err != nil {
		return hash(err.Error())
	}
	tags, _ := at(found.Object, "status.tags").([]any)
	for _, t := range tags {
		if at(t, "tag") == tag {
			return at(t, "items.0.image").(string)
		}
	}
	return hash("no such tag")
}

func (p integratedPod) tag(ctx context.Context, project, stream, tag, digest string) error {
	create := func(kind string, fields map[string]any) error {
		o := &unstructured.Unstructured{Object: fields}
		o.SetAPIVersion("image.openshift.io/v1")
		o.SetKind(kind)
		o.SetName(stream)
		plural := strings.ToLower(kind) + "s"
		_, err := clientFor(p.cluster, "image.openshift.io", plural, project).Create(ctx, o, metav1.CreateOptions{})
		return err
	}
	if err := create("ImageStream", nil); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return create("ImageStreamMapping", map[string]any{"tag": tag, "image": map[string]any{
		"dockerImageReference": integratedHost + "/" + project + "/" + stream + "@" + digest,
		"metadata": map[string]any{
			"name": digest, "annotations": map[string]any{"openshift.io/image.managed": "true"},
		},
	}})
}

func clientFor(cluster dynamic.Interface, group, plural, namespace string) dynamic.ResourceInterface {
	resource := schema.GroupVersionResource{Group: group, Version: "v1", Resource: plural}
	return cluster.Resource(resource).Namespace(namespace)
}
