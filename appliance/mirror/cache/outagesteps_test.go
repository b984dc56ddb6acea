package cache_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// In these steps of the outageModel, the present image works although it looks unpulled, or the upstream looks down.

// announce ends an outage, and moves the cached tag to an admitted image that no machine has.
func (m *outageModel) announce() ocitest.Image {
	if m.down {
		m.endOutage()
	}

	m.moveTag()
	image := m.releases[len(m.releases)-1]
	for _, p := range image.Platforms() {
		m.unsafe[p.Digest] = false
	}

	m.check() // behind the gate, the tag moves after the scan
	m.note("announce: %d", m.check())
	return image
}

// useBeforeOutage lets a machine that needs no layer pull the newest image, and pull again in an outage.
func (m *outageModel) useBeforeOutage(on *machine) {
	m.check()
	m.given[on] = m.pullOn(on)
	if m.given[on] != len(m.releases) {
		m.breaks(updates)
	}

	m.machines = append(m.machines, on)
	m.runPruner()
	m.toggleOutage()
	m.judgePull(on)
}

func (m *outageModel) promote() {
	m.announce()
	m.pass(m.spec.FreshFor)

	on := &machine{platform: m.random.IntN(m.platforms)}
	m.inStaging(func() { m.note("pull in staging: %d", m.pullOn(on)) })
	m.useBeforeOutage(on)
}

func (m *outageModel) rollBack() {
	good := m.announce()
	on := preloaded(good)
	m.announce()
	m.judgePull(on)

	m.release(good)
	m.rolledBack = len(m.releases)
	m.note("rollback as %d", m.rolledBack)
	m.useBeforeOutage(on)
}

func (m *outageModel) buildOnNewBase() {
	base := m.announce()
	builder, platform := preloaded(base), base.Platforms()[0]
	delete(builder.has, platform.Digest)
	delete(builder.has, platform.Blobs[0].Digest)

	m.note("build")
	m.useBeforeOutage(builder)
}

// cancelPull lets a client give up on a slow line.
func (m *outageModel) cancelPull() {
	image := m.announce().Platforms()[0]
	m.get(new(machine), "manifests/", image.Digest)
	m.far.answer(12 * time.Second)

	ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
	defer cancel()
	config := "/v2/" + app + "/blobs/" + image.Blobs[0].Digest.String()
	m.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, config, nil))

	m.note("canceled pull")
	m.pullOnNewMachine()
	m.far.answer(0)
	m.endOutage()
}

func (m *outageModel) failOnce() {
	m.announce()
	m.pass(m.spec.FreshFor)

	m.fail(failsOnce(m.random.IntN(3)))
	m.note("one 502")
	m.pullOnNewMachine()
	m.endOutage()
}

// cutOffNode checks only the tag. A node that is cut off cannot import the manifest of a platform.
func (m *outageModel) cutOffNode() {
	m.announce()
	m.note("a node is cut off")
	m.atCutOffNode(func() {
		if m.check() != m.present() {
			m.breaks(neverHidden)
		}
	})
}

func (m *outageModel) breakPlatform() {
	if m.platforms == 1 {
		return
	}

	broken := m.random.IntN(2)
	config := m.announce().Platforms()[broken].Blobs[0]
	m.fail(responds(http.StatusNotFound, gets(config.Digest.String())))
	m.note("pull of the broken platform %d: %d", broken, m.pullOn(&machine{platform: broken}))

	m.judgePull(&machine{platform: 1 - broken})
	m.endOutage()
}

// inspectAndPrune lets an update checker read the configurations of new images, which no machine pulls.
func (m *outageModel) inspectAndPrune() {
	for range 1 + m.random.IntN(3) {
		m.announce()
		m.inspect()
	}
	m.runPruner()
}
