package imagestream

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// These are the numbers of attempts before a message is set aside.
const (
	refusedMax = 3  // if the cluster refuses it
	failingMax = 6  // after any other error; they take half a minute
	unreadMax  = 12 // if the image cannot be read, because a node may be restarting
)

// Problems are stored with refused messages, and reasonOf recognizes them by these texts. Therefore the texts must not
// change.
var (
	errNoNamespace = errors.New("the cluster has no namespace")
	errLocked      = errors.New("the image stream has another owner")
	errUnreadable  = errors.New("the image cannot be read here")
	// errImpossible is returned for images that no image stream can have, because the API server finds them invalid.
	errImpossible = errors.New("no image stream can have it")
	errTooLarge   = errors.New("the image stream or the image is too large for the cluster")
	// errFailing marks an error that usually passes, such as the status 503, but has lasted for failingMax attempts.
	errFailing = errors.New("every attempt fails")
)

// problemOf returns the text with which a message is set aside after err.
func problemOf(err error) string {
	switch {
	case terminating(err):
		err = fmt.Errorf("%w for it: %w", errNoNamespace, err)
	case isInvalidObject(err):
		err = fmt.Errorf("%w: %w", errImpossible, err)
	case tooLarge(err):
		err = fmt.Errorf("%w (%w); delete tags of the stream, or shorten its history with "+
			"oc adm prune images --prune-registry=false", errTooLarge, err)
	case !refused(err):
		err = fmt.Errorf("%w: %w", errFailing, err)
	}
	return cmp.Or(err.Error(), "the cluster gave no reason")
}

// attemptsFor returns how often a message may fail with err before it is set aside.
func attemptsFor(err error) int {
	switch {
	case errors.Is(err, errNoNamespace), terminating(err), errors.Is(err, errLocked), isInvalidObject(err):
		return 1
	case errors.Is(err, errUnreadable):
		return unreadMax
	case refused(err):
		return refusedMax
	}
	return failingMax
}

// scopeOf returns the name of the namespace or the stream that a problem concerns. If the cluster accepts one message
// that was set aside, it probably accepts all others of that scope.
func scopeOf(repo meta.RepoName, text string) string {
	if failing(text) || problem.CauseStreamTooLarge.In(text) || problem.CauseStreamLocked.In(text) {
		return string(repo)
	}
	return nameOf(repo).Namespace
}

// failing reports whether a message was set aside with [errFailing].
func failing(text string) bool { return problem.CauseStreamFailing.In(text) }

// reasonOf returns the label for a problem in [Metrics].
func reasonOf(text string) string {
	switch {
	case problem.CauseNoNamespace.In(text):
		return reasonNamespace
	case problem.CauseStreamImpossible.In(text):
		return reasonImpossible
	}
	return reasonOther
}

// isInvalidObject reports whether the cluster considers the object itself invalid, so that no administrator can help.
// If an administrator has forbidden the object, the status is the same, but the cause is another one.
func isInvalidObject(err error) bool {
	var status apierrors.APIStatus
	if !apierrors.IsInvalid(err) || !errors.As(err, &status) {
		return false
	}
	details := status.Status().Details
	return details == nil || !slices.ContainsFunc(details.Causes, func(c metav1.StatusCause) bool {
		return c.Type == metav1.CauseType(field.ErrorTypeForbidden)
	})
}

// terminating reports whether the cluster rejects a change because its namespace is being deleted.
func terminating(err error) bool {
	return apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
}

// tooLarge reports whether an object exceeds a limit of the API server, of etcd, or of the connection between them.
// For the last two the status is 500, and only the text names the cause.
func tooLarge(err error) bool {
	return err != nil && (apierrors.IsRequestEntityTooLargeError(err) ||
		strings.Contains(err.Error(), "etcdserver: request is too large") ||
		strings.Contains(err.Error(), "message larger than max"))
}

// refused reports whether an immediate repetition would fail with the same error.
func refused(err error) bool {
	if errors.Is(err, errNoNamespace) || errors.Is(err, errLocked) || errors.Is(err, kube.ErrNamespaces) ||
		errors.Is(err, errUnreadable) || tooLarge(err) {
		return true
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	code := status.Status().Code
	return code >= 400 && code < 500 && !apierrors.IsConflict(err) && !apierrors.IsTooManyRequests(err) &&
		!apierrors.IsTimeout(err) && !apierrors.IsUnauthorized(err)
}
