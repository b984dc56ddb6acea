package kubernetes

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/disruption"
	"skerry.dev/skerry/kube/standby"
)

// WithOldSignatures lets a pull finish that began at OpenShift's integrated registry. That registry announces an API
// for signatures, so CRI-O, podman and skopeo fail if the path is missing. All images get an empty list, so it needs no
// login. Other requests go to next.
func (i *Integration) WithOldSignatures(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		signatures := strings.HasPrefix(path, "/extensions/v2/") && strings.Contains(path, "/signatures/")
		if !signatures || r.Method != http.MethodGet || !i.standby.UnderWay() {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"signatures":[]}`)
	})
}

// Migrating reports whether that registry still exists, and so can get the Service back.
func (i *Integration) Migrating() bool { return i.standby.HasOldRegistry() }

// ClosingInStandby ends the connections that a return to that registry has left here. Their clients would otherwise
// never get its new images. A load uses another host name, and keeps its connections.
func (i *Integration) ClosingInStandby(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Host, standby.ServiceHost) && i.standby.Active() {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// quietInStandby creates no events in standby. The status and the log still show why a pod is held.
type quietInStandby struct {
	disruption.API
	check func(context.Context) error // [standby.Watch.Check]
}

// WarnPod implements [disruption.API].
func (q quietInStandby) WarnPod(ctx context.Context, reason, message string) error {
	if errors.Is(q.check(ctx), standby.ErrStandby) {
		return nil
	}
	return q.API.WarnPod(ctx, reason, message)
}

// migrationProblems returns the next step and the mistakes of a migration from that registry.
func (i *Integration) migrationProblems() []problem.Problem {
	all := i.standby.Problems()
	if i.standby.Active() && i.Objects.Effective().ReadOnly {
		all = append(all, problem.MigrationAtRisk.New("The Config is Unmanaged, so readOnly stops the load, and not the "+
			"integrated registry. Run:\n  oc patch configs.imageregistry.operator.openshift.io cluster --type merge "+
			`-p '{"spec": {"readOnly": false}}'`).About("config.imageregistry/cluster"))
	}
	return all
}
