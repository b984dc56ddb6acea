package tour

import (
	"fmt"
	"net/http"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

func quota(w *tour) {
	w.runManual("skerry quota create team --hard storage=10Mi")
	w.awaitOutput(`"used"`, w.manual("skerry get resourcequota")+" -o json")
	w.await(push(w.ann, "team/web:small"))
	w.awaitRejection(http.StatusForbidden, "exceeded quota team", func() error {
		return w.ann.Push("team/web", "large", make([]byte, 10<<20))
	})
}

func retention(w *tour) {
	for n := 1; n <= 11; n++ {
		w.await(push(w.ci, fmt.Sprint("team/web:build-", n)))
	}
	w.runManual("skerry retention create builds")
	w.output(0, "Would delete 1 of 11 tags", w.manual("skerry prune --retention --dry-run"))
	w.run("skerry prune --retention")
	w.awaitRejection(http.StatusNotFound, "", pull(w.ann, "team/web:build-1"))
	w.await(pull(w.ann, "team/web:build-2"))
	w.await(pull(w.ann, "team/web:small"))
	w.awaitEvent("dev.skerry.delete team/web:build-1 ")

	for n := 1; n <= 12; n++ { // an import takes build-10 before build-2
		w.await(push(w.upstream, fmt.Sprint("base/moved:build-", n)))
	}
	w.run("skerry import --tags '*' " + w.upstreamAddr + "/base/moved team/moved")
	w.output(0, "imported, and among the", "skerry prune --retention")
	w.awaitRejection(http.StatusNotFound, "", pull(w.ann, "team/moved:build-1"))
	w.await(pull(w.ann, "team/moved:build-10"))
}

// undo suspends the policy of the previous step, and takes that back.
func undo(w *tour) {
	before := w.run("sleep 1; date -u '+%F %T'") // the policy may have been created in this second
	w.run("skerry patch retentionpolicy builds -p 'spec: {suspend: true}'")
	w.awaitOutput("spec.suspend", w.manual("skerry activity retentionpolicy/builds"))
	w.awaitOutput("configured", w.manual("skerry get retentionpolicy/builds --before", "2027-01-05 04:00:00", before))
}

// teamRules runs the commands as the administrator of a namespace, who has her own login.
func teamRules(w *tour) {
	owner := w.as("owner", w.run("skerry user create owner"))
	w.runManual("skerry role grant registry-admin --user ann --on team", "ann", "owner", "team", "garden")
	w.write("owner-password", owner.Password)
	login := " --server " + w.registry.Address + " --ca ca.crt --username owner --password-file owner-password"
	for _, tag := range []string{"build-1", "build-2", "v1"} {
		w.await(push(owner, "garden/app:"+tag))
	}
	w.run(w.manual("skerry retention create builds", "team", "garden", "10", "1") + login)
	w.awaitOutput("Would delete 1 of 2 tags", w.manual("skerry prune --retention --dry-run")+login)
	w.run(w.manual("skerry tag protect", "team", "garden") + login)
	w.awaitRejection(http.StatusForbidden, "immutable", func() error {
		return owner.Push("garden/app", "v1", []byte("2"))
	})
	w.awaitOutput("namespace garden", w.manual("skerry tag rules")+login)
	w.awaitOutput("owner", "skerry role list --on garden/app"+login)
}

func files(w *tour) {
	curl := func(start string) string {
		return w.manual(start, "-u ann", "--fail --cacert ca.crt -u 'ann:"+w.ann.Password+"'",
			"skerry.example:5000", w.registry.Address)
	}
	w.write("tool.tar.gz", "the tool")
	w.runManual("skerry upload team/tool:1.4 tool.tar.gz")
	w.run("rm tool.tar.gz")
	w.awaitOutput("the tool", curl("curl -u ann -O")+"; cat tool.tar.gz")
	w.awaitOutput("tool.tar.gz: OK", curl("curl -u ann -s"))
	w.output(0, "status 401", "curl -s -w 'status %{http_code}' --cacert ca.crt "+w.ann.URL+"/files/team/tool:1.4/")
}

// scans imports its database from the upstream.
func scans(w *tour) {
	update := func(age time.Duration) {
		w.upstream.PushTyped("aquasecurity/trivy-db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType,
			scantest.Database(w.t, time.Now().Add(-age), scantest.Advisories()...))
		w.runManual("skerry import ghcr.io/aquasecurity/trivy-db:2", "ghcr.io", w.upstreamAddr)
	}
	for image, file := range map[string]ocitest.File{
		"team/pay:4.2": scantest.Spring4Shell(w.t), "team/pay:4.3": scantest.Node("harmless", "1.0.0"),
	} {
		w.ci.PushTyped(image, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayerGzip, ocitest.Layer(w.t, file))
	}
	update(25 * time.Hour)
	w.runManual("skerry scanner create")
	const gate = "skerry scan team/pay:4.2 --fail-on high"
	w.output(3, "CVE-2022-22965", w.manual(gate))
	w.runManual(gate, "4.2", "4.3")
	w.output(0, "team/pay:4.2", w.manual("skerry scan --id CVE-2022-22965"))
	w.output(0, "team/pay:4.2", w.manual("skerry scan --search spring"))

	update(time.Hour)
	w.awaitOutput("aquasecurity/trivy-db@", "skerry deleted")
}
