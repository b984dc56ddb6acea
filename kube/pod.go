package kube

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// ErrNoPod is returned if this process does not run in a pod of the cluster.
var ErrNoPod = errors.New("this process is not a pod of the cluster")

// A statefulSet has the fields of a StatefulSet that determine which pods it has.
type statefulSet struct {
	Metadata struct {
		Deleted string `json:"deletionTimestamp"`
	} `json:"metadata"`
	Spec struct {
		Replicas int `json:"replicas"`
		Ordinals struct {
			Start int `json:"start"`
		} `json:"ordinals"`
	} `json:"spec"`
}

// spares reports whether the pod with this number is no longer needed. If the set has no pods or is deleted, it is only
// switched off. Then its pods may be needed again.
func (s statefulSet) spares(number int) bool {
	return s.Metadata.Deleted == "" && s.Spec.Replicas > 0 && number >= s.Spec.Ordinals.Start+s.Spec.Replicas
}

// ScaledDown reports whether the StatefulSet of this pod was scaled down and no longer needs the pod. It returns false
// if the pod is only replaced.
func (c *Cluster) ScaledDown(ctx context.Context, pod string) (bool, error) {
	at := strings.LastIndex(pod, "-")
	number, err := strconv.Atoi(pod[at+1:])
	if c.at.namespace == "" || at < 0 || err != nil {
		return false, nil // the pods of a StatefulSet have numbers, so this one has none
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var set statefulSet
	err = c.client.read(ctx, "/apis/apps/v1/namespaces/"+c.at.namespace+"/statefulsets/"+url.PathEscape(pod[:at]), &set)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && set.spares(number), err
}

// Shared returns the value of a key in a Secret in this pod's namespace. If there is no value, it stores fresh there
// and returns that, so that all callers get the same value. It returns [ErrNoPod] if this process does not run in a
// pod.
func (c *Cluster) Shared(ctx context.Context, secret, key, fresh string) (string, error) {
	return c.ReplaceShared(ctx, secret, key, "", fresh)
}

// ReplaceShared is like [Cluster.Shared], but also stores fresh if the value is stale.
func (c *Cluster) ReplaceShared(ctx context.Context, secret, key, stale, fresh string) (string, error) {
	if c.at.namespace == "" {
		return "", ErrNoPod
	}
	secrets := c.Objects(Resource{Version: "v1", Resource: "secrets"}).Namespace(c.at.namespace)
	for {
		o, err := secrets.Get(ctx, secret, metav1.GetOptions{})
		if err != nil {
			return "", fmt.Errorf("read Secret %s: %w", secret, err)
		}
		encoded, _, err := unstructured.NestedString(o.Object, "data", key)
		if err != nil {
			return "", fmt.Errorf("read Secret %s: %w", secret, err)
		}
		if b, err := base64.StdEncoding.DecodeString(encoded); encoded != "" && (err != nil || string(b) != stale) {
			return string(b), err
		}
		encoded = base64.StdEncoding.EncodeToString([]byte(fresh))
		if err := unstructured.SetNestedField(o.Object, encoded, "data", key); err != nil {
			return "", fmt.Errorf("fill Secret %s: %w", secret, err)
		}
		_, err = secrets.Update(ctx, o, metav1.UpdateOptions{FieldManager: Manager})
		if err == nil {
			return fresh, nil
		}
		if !apierrors.IsConflict(err) { // on a conflict, another pod was first, so read its value
			return "", fmt.Errorf("fill Secret %s: %w", secret, err)
		}
	}
}
