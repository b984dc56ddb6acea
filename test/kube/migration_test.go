//go:build kube

package kube

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// These tests run the commands of openshift-migration.md, and those that the status advises.

func TestAMigrationFailsNoPullAndLosesNoPush(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]migrationCase{
		"two replicas to three nodes": {storage: "pvc", replicas: 2, pods: 3},
		"emptyDir":                    {storage: "emptyDir", replicas: 1, pods: 1},
		"a bucket":                    {storage: "s3", replicas: 2, pods: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMigration(t, c)
			stop := m.traffic.start()
			m.untilTheSwitch()
			pods := m.get("statefulset/image-registry", ".spec", inRegistry)
			stopPolling := m.traffic.poll()
			m.run(m.manual("8."))
			m.traffic.flows()
			status, body := m.first.ask(http.MethodGet, "/extensions/v2/shop/app0/signatures/"+hash("image"), "")
			if status != http.StatusOK || body != `{"signatures":[]}` {
				t.Errorf("a pull that began at the integrated registry gets %d: %s", status, body)
			}
			m.first.reports("MigrationUnfinished", "skerry kube check && ")
			m.becomes(configKind, ".spec.replicas", fmt.Sprint(c.pods))

			m.kustomize()
			m.run(m.manual("9."))
			m.traffic.flows()
			stopPolling()
			stop()
			m.traffic.verifyAll()
			m.isFinished()
			if now := m.get("statefulset/image-registry", ".spec", inRegistry); now != pods {
				t.Errorf("the pods have changed since the standby:\n%s\n%s", pods, now)
			}
		})
	}
}

func TestAnAbortedMigrationLeavesTheIntegratedRegistryAsItWas(t *testing.T) {
	t.Parallel()
	m := newMigration(t, migrationCase{storage: "emptyDir", replicas: 1, pods: 3})
	specs := func() string {
		return m.get("deployment/image-registry", ".spec", inRegistry) + m.get(prunerKind, ".spec") +
			m.get("service/image-registry", ".spec", inRegistry) + m.get(configKind, ".spec['replicas','managementState']")
	}
	before := specs()
	stop := m.traffic.start()
	m.untilTheSwitch()
	m.run(m.manual("## Abort"))
	m.traffic.flows()
	stop()
	m.traffic.verifyAll()
	if after := specs(); after != before {
		t.Errorf("before and after:\n%s\n%s", before, after)
	}
}

func TestTheStatusLeadsOutOfEachTrapOfAMigration(t *testing.T) {
	t.Parallel()
	const selectPods = "oc -n openshift-image-registry set selector service/image-registry docker-registry=default"
	m := newMigration(t, migrationCase{storage: "pvc", replicas: 2, pods: 1})
	stop := m.traffic.start()
	m.traffic.flows()
	stop()

	// Steps 2 and 3 are left out, and so is the check of step 4.
	m.run(m.manual("1."))
	m.install("oc apply -k .")
	m.first.reports("OperatorConflict", "selects both")
	m.becomes(configKind, ".status.conditions[*].type", "SkerryDegraded")
	m.run(m.advice("ServiceMisdirected", "pod-template-hash="))
	m.becomes(configKind, ".status.conditions[*].type", "")
	m.run(m.advice("MigrationAtRisk", "rollout pause"))
	m.first.reports("MigrationAtRisk", "podAntiAffinity")
	m.logIn()

	// The read-only mode is taken for a fence.
	m.set(configKind, `{"spec": {"readOnly": true}}`)
	m.run(m.advice("MigrationAtRisk", `"readOnly": false`))
	m.first.reports("ReadOnly", "")

	// The pin names pods that are gone.
	m.run(selectPods + ",pod-template-hash=gone")
	m.first.reports("ServiceMisdirected", "selects no pod")
	m.run(m.advice("ServiceMisdirected", "pod-template-hash="))

	// The manifests are applied without the component. Those of 1.6.0 also name the port.
	m.kustomize()
	m.refuses("oc apply -k .", "PodDisruptionBudget") // but it changes all other objects
	m.run(m.advice("ServiceMisdirected", "pod-template-hash="))
	m.kustomize("packaging/openshift/standby")
	m.run(m.advice("MigrationAtRisk", "apply -k"))
	m.Kubectl("patch", "service/image-registry", inRegistry, "--patch", `{"metadata": {"labels": null},
		"spec": {"ports": [{"port": 5000, "targetPort": "registry"}]}}`)
	m.run(m.advice("ServiceMisdirected", "targetPort"))
	m.first.reports("ServiceMisdirected", "")
	m.traffic.verifyAll()

	// The switch comes before the load.
	m.run(m.advice("Standby", "fence.yaml"))
	if m.try(m.advice("PushesPaused", "set selector")) == nil {
		t.Fatal("the switch succeeds without any image")
	}
	m.run(m.load("PushesPaused"))
	m.run(m.advice("PushesPaused", "set selector"))

	// After a return, the integrated registry is deleted with the pin and the fence in place.
	m.run(m.advice("MigrationUnfinished", "pod-template-hash="))
	m.first.reports("PushesPaused", "switch")
	m.Kubectl("delete", "deployment/image-registry", "poddisruptionbudget/image-registry", inRegistry)
	m.first.reports("ServiceMisdirected", "still pinned")
	m.run(m.advice("ServiceMisdirected", "set selector"))
	m.kustomize()
	for _, command := range []string{"route/skerry", "migration.skerry.dev", "apply -k"} {
		m.run(m.advice("MigrationLeftovers", command))
	}
	m.isFinished()
	m.traffic.verifyAll()
}

// untilTheSwitch takes steps 1 to 7, and checks that users have seen nothing of Skerry.
func (m *migration) untilTheSwitch() {
	m.traffic.flows()
	m.run(m.manual("1."))
	if m.replicas == 2 {
		m.run(m.manual("2."))
	}
	m.run(m.manual("3."))
	before := m.visible()
	m.install(m.manual("4."))
	m.logIn()
	err := m.try(m.load("Standby"))
	if exit, is := errors.AsType[*exec.ExitError](err); err != nil && (!is || exit.ExitCode() != 3) {
		m.t.Fatal(err)
	}
	m.traffic.flows()
	m.rejectsChanges()

	m.run(m.manual("7."))
	m.awaitFence()
	m.run(m.load("PushesPaused"))
	m.deletesOnlyUnlistedImages()
	if now := m.visible(); now != before {
		m.t.Errorf("the standby has changed objects:\n%s\n%s", before, now)
	}
}

// install takes step 4 with a command.
func (m *migration) install(command string) {
	m.kustomize("packaging/openshift/standby")
	m.run(command)
	m.startPods(m.pods)
	for i, n := range m.nodes {
		m.machines.started(fmt.Sprint("image-registry-", i), n.Addr)
	}
	m.becomes("statefulset/image-registry", ".spec.template.spec.topologySpreadConstraints", "hostname", inRegistry)
}

// logIn takes step 5. It gives the route a host, as OpenShift does.
func (m *migration) logIn() {
	m.first.reports("Standby", "create route")
	m.run(m.manual("5."))
	m.Kubectl("patch", "route/skerry", inRegistry, "--type", "merge", "--patch", `{"spec": {"host": "skerry.apps.test"}}`)
	m.first.reports("Standby", "skerry login skerry.apps.test")
}

// load returns the commands of step 6. The first one is from a problem of the status.
func (m *migration) load(reason string) string {
	_, rest, _ := strings.Cut(strings.TrimSpace(m.manual("6.")), "\n")
	return m.advice(reason, "sync ") + "\n" + rest
}

// direct returns Skerry as a target, without the Service.
func (m *migration) direct() ocitest.Registry {
	to := m.first.Target()
	to.User, to.Password = m.traffic.to.User, m.traffic.to.Password
	return to
}

func (m *migration) deletesOnlyUnlistedImages() {
	if err := m.try("skerry rm shop/app0:latest"); !strings.Contains(fmt.Sprint(err), "delete that tag with oc") {
		m.t.Errorf("the deletion of a stream's tag in standby: %v", err)
	}
	unlisted := ocitest.NewImage("unlisted")
	if err := unlisted.TryPush(m.t.Context(), m.direct(), "shop/app0", unlisted.Digest.String()); err != nil {
		m.t.Fatal(err)
	}
	m.run("skerry rm shop/app0@" + unlisted.Digest.String())
	m.refuses("skerry undelete shop/app0@"+unlisted.Digest.String(), "in standby")
}

func (m *migration) rejectsChanges() {
	for what, err := range map[string]error{
		"a push":  ocitest.NewImage("direct").TryPush(m.t.Context(), m.direct(), "shop/app0", "latest"),
		"pruning": m.try("skerry prune"),
	} {
		if err == nil || !strings.Contains(err.Error(), "in standby") {
			m.t.Errorf("%s in standby: %v", what, err)
		}
	}
	for _, reason := range []string{"MigrationAtRisk", "OperatorConflict", "ConfigNotApplied", "StreamTagsBehind"} {
		m.first.reports(reason, "")
	}
}

func (m *migration) isFinished() {
	for _, reason := range []string{
		"MigrationUnfinished", "MigrationLeftovers", "ServiceMisdirected", "OperatorConflict",
	} {
		m.first.reports(reason, "")
	}
	m.condition(configKind, "SkerryDegraded", "False", "AsExpected")
	m.run("oc diff -k .")
}
