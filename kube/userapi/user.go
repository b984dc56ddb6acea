package userapi

import (
	"context"

	userv1 "github.com/openshift/api/user/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
)

// selfReviews answers the question of oc whoami and kubectl auth whoami.
func selfReviews() apiserver.Resource {
	return apiserver.Resource{
		Group: authenticationv1.GroupName, Version: "v1", Name: "selfsubjectreviews", Singular: "selfsubjectreview",
		Kind: "SelfSubjectReview", New: func() runtime.Object { return new(authenticationv1.SelfSubjectReview) },
		Create: func(ctx context.Context, _ string, _ runtime.Object, _ apiserver.WriteOptions) (runtime.Object, error) {
			user := apiserver.UserFrom(ctx)
			return &authenticationv1.SelfSubjectReview{Status: authenticationv1.SelfSubjectReviewStatus{
				UserInfo: authenticationv1.UserInfo{Username: user.String(), Groups: user.Groups()},
			}}, nil
		},
	}
}

// self is the name by which older versions of oc ask for the user who sends the request.
const self = "~"

func users() apiserver.Resource {
	r := apiserver.Resource{
		Group: userv1.GroupName, Version: "v1", Name: "users", Singular: "user", Kind: "User",
		New: func() runtime.Object { return new(userv1.User) },
	}
	r.Get = func(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
		user := apiserver.UserFrom(ctx)
		if k.Name != self && k.Name != user.String() {
			return nil, apierrors.NewNotFound(r.GroupResource(), k.Name)
		}
		return &userv1.User{Name: user.String(), Groups: user.Groups()}, nil
	}
	return r
}
