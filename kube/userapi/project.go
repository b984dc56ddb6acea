package userapi

import (
	"context"
	"errors"
	"slices"

	projectv1 "github.com/openshift/api/project/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"skerry.dev/skerry/kube/apiserver"
)

// listVersion is the resource version of lists of projects. They cannot be watched.
const listVersion = "1"

// anyIn returns a pattern for all repositories of a project. A user has a permission for the pattern only through a
// role for the whole project.
func anyIn(project string) string { return project + "/*" }

func (a API) namespaces() apiserver.Resource {
	r := apiserver.Resource{
		Version: "v1", Name: "namespaces", Singular: "namespace", Kind: "Namespace", ShortNames: []string{"ns"},
		New: func() runtime.Object { return new(corev1.Namespace) }, Columns: projectColumns(), Row: projectRow,
	}
	r.Get = func(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
		return namespace(k.Name), a.exists(ctx, r.GroupResource(), k.Name)
	}
	r.Create = func(ctx context.Context, _ string, obj runtime.Object, _ apiserver.WriteOptions) (runtime.Object, error) {
		name := obj.(*corev1.Namespace).Name //nolint:forcetypeassert // the type of New
		return namespace(name), mayCreate(ctx, r.GroupResource(), name)
	}
	// GitOps tools apply the namespaces of their objects. The answer shows that labels and annotations are not stored.
	r.Update = func(
		ctx context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), _ apiserver.WriteOptions,
	) (runtime.Object, bool, error) {
		err := mayCreate(ctx, r.GroupResource(), k.Name)
		if err == nil {
			_, err = change(namespace(k.Name))
		}
		return namespace(k.Name), false, err
	}
	r.List = func(ctx context.Context, _ string, o apiserver.ListOptions) (runtime.Object, error) {
		list := &corev1.NamespaceList{ResourceVersion: listVersion}
		err := a.each(ctx, o, func(name string) { list.Items = append(list.Items, *namespace(name)) })
		return list, err
	}
	return r
}

func (a API) projects() apiserver.Resource {
	r := apiserver.Resource{
		Group: projectv1.GroupName, Version: "v1", Name: "projects", Singular: "project", Kind: "Project",
		New: func() runtime.Object { return new(projectv1.Project) }, Columns: projectColumns(), Row: projectRow,
	}
	r.Get = func(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
		return project(k.Name), a.exists(ctx, r.GroupResource(), k.Name)
	}
	r.List = func(ctx context.Context, _ string, o apiserver.ListOptions) (runtime.Object, error) {
		list := &projectv1.ProjectList{ResourceVersion: listVersion}
		err := a.each(ctx, o, func(name string) { list.Items = append(list.Items, *project(name)) })
		return list, err
	}
	return r
}

func projectColumns() []metav1.TableColumnDefinition {
	return []metav1.TableColumnDefinition{
		{Name: "Name", Type: "string", Format: "name"}, {Name: "Status", Type: "string"},
	}
}

// projectRow returns the cells of a project or a namespace. Both are always active.
func projectRow(obj runtime.Object) []any {
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil
	}
	return []any{m.GetName(), string(corev1.NamespaceActive)}
}

// mayCreate returns nil if the user may push to the project.
func mayCreate(ctx context.Context, r schema.GroupResource, name string) error {
	return apiserver.Authorize(ctx, apiserver.VerbCreate, anyIn(name), r, apiserver.Key{Name: name})
}

// projectRequests lets oc new-project succeed if the user may push to the project. Nothing is stored.
func (a API) projectRequests() apiserver.Resource {
	r := apiserver.Resource{
		Group: projectv1.GroupName, Version: "v1", Name: "projectrequests", Singular: "projectrequest",
		Kind: "ProjectRequest", New: func() runtime.Object { return new(projectv1.ProjectRequest) },
		List: func(context.Context, string, apiserver.ListOptions) (runtime.Object, error) { // whether it is allowed
			return &metav1.Status{Status: metav1.StatusSuccess, Code: 200}, nil
		},
	}
	r.Create = func(ctx context.Context, _ string, obj runtime.Object, _ apiserver.WriteOptions) (runtime.Object, error) {
		name := obj.(*projectv1.ProjectRequest).Name //nolint:forcetypeassert // the type of New
		return project(name), mayCreate(ctx, r.GroupResource(), name)
	}
	return r
}

// each calls add with the projects that match o.
func (a API) each(ctx context.Context, o apiserver.ListOptions, add func(name string)) error {
	if o.Fields != nil {
		return apierrors.NewBadRequest("projects can be selected only by metadata.name")
	}
	names, err := a.Projects(ctx)
	for _, name := range names {
		if o.Matches(&metav1.ObjectMeta{Name: name}) {
			add(name)
		}
	}
	return err
}

// exists returns nil if the user sees a repository in the project, or may create one.
func (a API) exists(ctx context.Context, r schema.GroupResource, name string) error {
	err := apiserver.UserFrom(ctx).Allow(ctx, apiserver.VerbCreate, anyIn(name))
	if err == nil {
		return nil
	}
	if !errors.Is(err, apiserver.ErrForbidden) {
		return apierrors.NewServiceUnavailable(err.Error())
	}
	names, err := a.Projects(ctx)
	if err == nil && !slices.Contains(names, name) {
		return apierrors.NewNotFound(r, name)
	}
	return err
}

func namespace(name string) *corev1.Namespace {
	return &corev1.Namespace{
		Name: name, Status: corev1.NamespaceStatus{Phase: corev1.NamespaceActive},
	}
}

func project(name string) *projectv1.Project {
	return &projectv1.Project{
		Name: name, Status: projectv1.ProjectStatus{Phase: corev1.NamespaceActive},
	}
}
