package userapi

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
)

// pods are none, because the registry runs no pods. oc adm top images asks for them, to show what uses an image.
func pods() apiserver.Resource {
	return apiserver.Resource{
		Version: "v1", Name: "pods", Singular: "pod", Kind: "Pod", Namespaced: true,
		New: func() runtime.Object { return new(corev1.Pod) },
		List: func(context.Context, string, apiserver.ListOptions) (runtime.Object, error) {
			return &corev1.PodList{ResourceVersion: listVersion, Items: []corev1.Pod{}}, nil
		},
	}
}
