//go:build kube

package kube

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// These lines precede step 8. An administrator's shell goes on after an error.
const (
	onlyRestarts   = "set +e; skerry() { :; }; "
	failingList    = onlyRestarts + `oc() { case $3 in get) echo no list >&2; false;; esac; }; `
	failingRestart = onlyRestarts + `oc() { case $3 in get) echo a b;; exec) echo restart of $4; [ $4 = b ];; esac; }; `
)

func TestNoForgottenStepOfAMigrationStopsAPull(t *testing.T) {
	t.Parallel()
	const component = "packaging/openshift/standby"
	m := newMigration(t, migrationCase{storage: "emptyDir", replicas: 1, pods: 1})
	stop := m.traffic.start()
	m.traffic.flows()

	m.kustomize()
	m.refuses(m.manual("4."), "Do step 1")
	m.run(m.manual("1."))
	m.refuses(m.manual("2."), "emptyDir")
	m.refuses(m.manual("4."), "Do step 3")
	m.run(m.manual("3."))
	m.refuses(m.manual("4."), "Add "+component)
	m.install(m.manual("4."))
	m.logIn()

	for _, state := range []string{"Removed", "Managed"} {
		m.refuses("oc patch "+configKind+" --type merge -p 'spec: {managementState: "+state+"}'", "remain Unmanaged")
	}
	m.refuses("oc delete "+configKind, "must exist")

	m.run(m.manual("7."))
	m.awaitFence()
	m.run(m.load("PushesPaused"))
	m.kustomize()
	m.refuses(m.manual("9."), "Do step 8")
	m.refuses(m.manual("## Abort"), "Add "+component)

	m.kustomize(component)
	m.run(m.manual("8."))
	for _, restart := range []string{m.manual("8."), m.advice("MigrationUnfinished", "kill 1")} {
		m.refuses(failingList+restart, "no list")
		m.refuses(failingRestart+restart, "restart of b")
	}
	m.refuses(m.manual("## Abort"), "Return first")
	m.refuses(m.manual("9."), "Remove "+component)

	m.traffic.flows()
	stop()
	m.traffic.verifyAll()
}

func TestAMigrationEndsWithOldDamageAndKeptConnections(t *testing.T) {
	t.Parallel()
	m := newMigration(t, migrationCase{storage: "pvc", replicas: 1, pods: 1})
	lost, uncopied := m.pushNew("lost"), m.pushNew("uncopied")
	current := m.pushNew("current")
	m.removeBlob(m.machines.shared, lost)
	m.importDeadImage()

	m.run(m.manual("1.") + m.manual("3."))
	m.install(m.manual("4."))
	m.logIn()
	m.run(m.manual("7."))

	// An incomplete copy is no old damage.
	m.run(m.advice("PushesPaused", "sync "))
	m.removeBlob(m.dir+"/old", uncopied)
	m.refuses("skerry bundle load --streams old", "Failed")
	m.refuses(m.manual("8."), "the integrated registry has it")
	m.refuses(m.load("PushesPaused"), lost.Digest.String())
	m.run("skerry kube check >report && grep 'shop/base:dead' report && grep 'but 2 cannot be pulled' report")
	m.refuses("skerry rm shop/app@"+uncopied.Digest.String(), "delete that tag with oc")

	kept := m.keptConnection()
	kept.verifyContent("shop/app/manifests/", current.Digest.String())
	m.run(m.manual("8."))
	kept.verifyContent("shop/app/manifests/", m.pushNew("after the switch").Digest.String())
	m.challengeNames("/openshift/token")

	m.run(m.manual("3.") + m.manual("## Return"))
	m.first.reports("Standby", "load the images")
	kept.verifyContent("shop/app/manifests/", current.Digest.String())
	kept.verifyContent("shop/app/manifests/", m.pushNew("after the return").Digest.String())

	m.refuses(m.load("Standby"), lost.Digest.String())
	m.run(m.manual("8."))
	m.kustomize()
	m.run(m.manual("9."))
	m.isFinished()
	m.run(m.manual("9."))
	m.challengeNames("/v2/_token")
	m.refuses("skerry kube check", "2 problems")
}

// pushNew pushes an image to shop/app:latest through the Service, as soon as that is possible.
func (m *migration) pushNew(name string) ocitest.Image {
	image := ocitest.NewImage(name, []byte(name))
	eventually(m.t, func() error { return image.TryPush(m.t.Context(), m.traffic.to, "shop/app", "latest") })
	return image
}

// removeBlob removes the last blob of an image from a storage of the integrated registry.
func (m *migration) removeBlob(storage string, image ocitest.Image) {
	blob := image.Blobs[len(image.Blobs)-1]
	if err := os.Remove(integratedPod{storage: storage}.file(blob.Digest.String())); err != nil {
		m.t.Fatal(err)
	}
}

// importDeadImage adds shop/base:dead, whose upstream no longer exists.
func (m *migration) importDeadImage() {
	m.run(fmt.Sprintf(`oc create --validate=false -n shop -f - <<END
apiVersion: image.openshift.io/v1
kind: ImageStream
metadata: {name: base}
---
apiVersion: image.openshift.io/v1
kind: ImageStreamMapping
metadata: {name: base}
tag: dead
image: {metadata: {name: %[1]q}, dockerImageReference: "127.0.0.1:1/vendor/base@%[1]s"}
END`, hash("dead")))
}

// keptConnection returns a client that connects again only when its server closes the connection.
func (m *migration) keptConnection() *traffic {
	kept := newTraffic(m.t, m.machines, m.traffic.to.Password)
	kept.to.Client.Transport.(*http.Transport).DisableKeepAlives = false
	m.t.Cleanup(kept.to.Client.CloseIdleConnections)
	return kept
}

// challengeNames checks the path of Skerry's token service, and that it takes a name without a project.
func (m *migration) challengeNames(path string) {
	m.t.Helper()
	r, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, m.traffic.to.URL+"/v2/", nil)
	if err != nil {
		m.t.Fatal(err)
	}
	response, err := m.traffic.to.Client.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()

	if challenge := response.Header.Get("WWW-Authenticate"); !strings.Contains(challenge, path+`"`) {
		m.t.Errorf("the challenge is %s, want the path %s", challenge, path)
	}
	if status, body := m.first.ask(http.MethodGet, path+"?scope=repository:plain:pull", ""); status != http.StatusOK {
		m.t.Errorf("GET %s: %d %s", path, status, body)
	}
}

func (m *migration) awaitFence() {
	m.first.becomes("the fence rejects pushes", func() bool {
		return strings.Contains(fmt.Sprint(m.traffic.lastFailure()), "pushes-are-paused")
	})
}
