//go:build kubelet

package kubelet

import (
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/kubelet/machine"
)

func TestTheGateStopsOnlyNewImages(t *testing.T) {
	t.Parallel()
	m := machine.Start(t)
	r := m.Install(t, 3)
	i := installation{m, r}
	r.Trust(t)
	r.Admit(t, "team")
	old := i.pushVulnerable(t, "team/app:old")
	i.startGate(t, "skerry-2")
	i.pushVulnerable(t, "team/app:1")
	m.Await(t, r.Exec(0, "show team/app:1"), "Failed the gate")
	m.CreatePod(t, "team", "old", r.Host+"/team/app:old")
	i.refused(t, "team", "new", "CVE-2099-0001")
	m.AwaitPod(t, "team", "old")

	// The cordon keeps the scanning node down. Without its images, containerd must get the manifest again.
	m.Run(t, `kubectl cordon node1
		kubectl delete pod -n skerry skerry-2 --timeout 4m
		names=$(ctr -n k8s.io images list | grep -F `+old.String()+` | cut -d' ' -f1)
		ctr -n k8s.io images remove --sync $names
		task=$(kubectl get pod -n team old -o jsonpath='{.status.containerStatuses[0].containerID}')
		ctr -n k8s.io tasks kill ${task#containerd://}`)
	m.Await(t, "kubectl get pod -n team old "+
		"-o jsonpath='{.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].ready}'", "1 true")
	m.Await(t, r.Exec(0, "show team/app:1"), "CVE-2099-0001")
	m.Await(t, "kubectl get pod -n skerry skerry-2 -o jsonpath={.status.phase}", "Pending")
}

// pushVulnerable pushes an image that can run, and has a finding of high severity.
func (i installation) pushVulnerable(t *testing.T, name string) (d digest.Digest) {
	t.Helper()
	image := i.Pause()
	for _, file := range scantest.Debian() {
		image.Files[file.Name] = []byte(file.Content)
	}
	machine.Await(t, name+" is pushed", func() (err error) {
		d, err = i.registry.TryPush(t.Context(), name, image)
		return err
	})
	return d
}

// startGate turns on scans on a node, with a gate for the namespace team.
func (i installation) startGate(t *testing.T, node string) {
	t.Helper()
	database := ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, "{}"),
		ocitest.NewBlob(scan.DatabaseType, scantest.Database(t, time.Now(), scantest.Advisories()...)))
	machine.Await(t, "the database is pushed", func() error {
		_, err := i.registry.TryPushBuilt(t.Context(), "trivy/db:2", database)
		return err
	})
	i.Run(t, i.registry.Exec(0, "scanner create --database trivy/db:2 --node "+node))
	i.Run(t, i.registry.Exec(0, "patch scanner cluster -p "+
		`'{"spec": {"gate": {"repositories": ["team/*"], "failOn": "high", "allow": ["incomplete"]}}}'`))
}
