package kube

import (
	"context"
	"encoding/json"
	"fmt"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
)

// These are limits for calls to the API server, per second and in a burst. For users of the cluster, they are the
// limits that Kubernetes' own servers use. Calls for anonymous users have limits of their own, so that they cannot use
// up those of the others.
const (
	usersPerSecond     = 200
	usersAtOnce        = 400
	passersbyPerSecond = 50
	passersbyAtOnce    = 100
)

// A client makes the few calls that are needed. The typed clients of client-go would link all types of Kubernetes into
// the program.
type client struct {
	users     *rest.RESTClient // for token reviews
	rights    *rest.RESTClient // for the rights of users
	passersby *rest.RESTClient // for the rights of anonymous users
	own       *rest.RESTClient // for our own questions, without a limit
}

// newClient returns a client for the API server.
func newClient(server *rest.Config) (c client, err error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{authenticationv1.AddToScheme, authorizationv1.AddToScheme} {
		if err := add(scheme); err != nil {
			return c, fmt.Errorf("register kinds: %w", err)
		}
	}
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"}) // for errors
	server.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	server.APIPath, server.Timeout = "/apis", callMax
	shared, err := httpClient(server)
	if err != nil {
		return c, err
	}
	for _, each := range []struct {
		into      **rest.RESTClient
		group     schema.GroupVersion
		perSecond float32
		atOnce    int
	}{
		{&c.users, authenticationv1.SchemeGroupVersion, usersPerSecond, usersAtOnce},
		{&c.rights, authorizationv1.SchemeGroupVersion, usersPerSecond, usersAtOnce},
		{&c.passersby, authorizationv1.SchemeGroupVersion, passersbyPerSecond, passersbyAtOnce},
		{&c.own, authorizationv1.SchemeGroupVersion, -1, 0},
	} {
		limited := *server
		limited.GroupVersion = &each.group
		limited.QPS = each.perSecond
		limited.Burst = each.atOnce
		if *each.into, err = rest.RESTClientForConfigAndClient(&limited, shared); err != nil {
			return c, err
		}
	}
	return c, nil
}

// review asks which user a token belongs to. Without audiences, the token must be for the API server.
func (c client) review(ctx context.Context, token string, audiences []string) (
	authenticationv1.TokenReviewStatus, error,
) {
	var answer authenticationv1.TokenReview
	err := c.users.Post().Resource("tokenreviews").
		Body(&authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token, Audiences: audiences}}).
		Do(ctx).Into(&answer)
	return answer.Status, err
}

// access asks whether a user has a right, through one of the clients.
func access(ctx context.Context, by *rest.RESTClient, q authorizationv1.SubjectAccessReviewSpec) (
	authorizationv1.SubjectAccessReviewStatus, error,
) {
	var answer authorizationv1.SubjectAccessReview
	err := by.Post().Resource("subjectaccessreviews").
		Body(&authorizationv1.SubjectAccessReview{Spec: q}).
		Do(ctx).Into(&answer)
	return answer.Status, err
}

// hasOwnRight asks whether we have a right ourselves.
func (c client) hasOwnRight(ctx context.Context, need authorizationv1.ResourceAttributes) (bool, error) {
	var answer authorizationv1.SelfSubjectAccessReview
	err := c.own.Post().Resource("selfsubjectaccessreviews").
		Body(&authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
			ResourceAttributes: &need,
		}}).
		Do(ctx).Into(&answer)
	return answer.Status.Allowed, err
}

// read reads a JSON document from a path.
func (c client) read(ctx context.Context, path string, into any) error {
	raw, err := c.own.Get().AbsPath(path).DoRaw(ctx)
	if err != nil {
		return fmt.Errorf("get %s: %w", path, err)
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
