package owner

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// Verified reports for the namespace of each repository whether its recorded owner is up to date. If so,
// [Owners.Lock] is as good as [Owners.Verify]. It usually needs one request for all, and reports false in doubt.
// ctx must have a deadline.
func (o *Owners) Verified(ctx context.Context, repos []meta.RepoName) map[string]bool {
	uids := o.listUIDs(ctx, repos)
	verified := map[string]bool{}
	for _, repo := range repos {
		name := repo.Namespace()
		if _, done := verified[name]; done {
			continue
		}
		d, err := o.record(name)
		if uids[name] == "" || uids[name] != d.Owner.UID {
			_, err = o.Verify(ctx, repo)
		}
		verified[name] = err == nil
	}
	return verified
}

// listUIDs reads the UIDs of the repositories' namespaces. It returns nil if that fails.
func (o *Owners) listUIDs(ctx context.Context, repos []meta.RepoName) map[string]string {
	var names []string
	for _, repo := range repos {
		names = append(names, repo.Namespace())
	}
	selector := "kubernetes.io/metadata.name in (" + strings.Join(slices.Compact(names), ",") + ")"
	list, err := o.Cluster.Objects(kube.Resource{Version: "v1", Resource: "namespaces"}).
		List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil
	}
	uids := map[string]string{}
	for _, namespace := range list.Items {
		uids[namespace.GetName()] = string(namespace.GetUID())
	}
	return uids
}
