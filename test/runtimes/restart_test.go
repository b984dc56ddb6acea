//go:build runtimes

package runtimes

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

// A pusher sends the file "layer" as the image $1.
type pusher struct {
	name, script string
	mayGiveUp    bool // some versions do not retry after some faults
}

func TestPushesOutlastARollingRestart(t *testing.T) {
	const dockerPush = "tar -c layer | docker import - $1; docker push $1"
	pushers := map[string][]pusher{
		classicDocker().name: {{name: "docker", script: dockerPush}},
		newDocker().name: {
			{name: "docker", script: dockerPush, mayGiveUp: true},
			{name: "buildx", script: `printf 'FROM scratch\nCOPY layer /' | docker buildx build --push -t $1 -f - .`},
			{name: "podman", script: "tar -cf layer.tar layer; podman import layer.tar $1; podman push $1"},
		},
	}

	forEach(t, func(m *machine, docker client) {
		c := m.cluster()
		docker.install(m)
		podman().install(m)
		c.awaitNodes()
		m.run("docker login -u admin --password-stdin " + registry + " </var/lib/n0/admin-password")

		for n, node := range c.nodes {
			c.pushDuring(node.Stop, node.Restart, fmt.Sprintf("n%d/stopped", n), pushers[docker.name])
			c.awaitNodes()
		}
		c.pushDuring(c.nodes[1].Kill, c.nodes[1].Restart, "n1/killed", pushers[docker.name])
	}, classicDocker(), newDocker())
}

// pushDuring causes a fault while each pusher is in the middle of a layer. Their repositories start with prefix.
func (c *cluster) pushDuring(fault, restart func(), prefix string, pushers []pusher) {
	c.t.Helper()
	paused, resume := context.WithCancel(c.t.Context())
	defer resume()
	pause := &uploadPause{over: paused.Done()}
	c.pause.Store(pause)

	var pushes sync.WaitGroup
	results := make([]error, len(pushers))
	for n, p := range pushers {
		const script = "set -- %s/%s/%s:1; mkdir -p %[3]s; cd %[3]s; head -c 3M /dev/urandom >layer; %s"
		pushes.Go(func() { _, results[n] = c.try(fmt.Sprintf(script, registry, prefix, p.name, p.script)) })
	}
	await.Within(patience).Success(c.t, "all layers have begun", func() error {
		if begun := int(pause.waiting.Load()); begun < len(pushers) {
			return fmt.Errorf("only %d", begun)
		}
		return nil
	})
	fault()
	resume()

	// The node may have the only copy of a configuration that it has just accepted. Then a manifest waits for its return.
	const downtimeMax = 15 * time.Second
	down, pushed := context.WithTimeout(c.t.Context(), downtimeMax)
	go func() { // ends with the pushes
		pushes.Wait()
		pushed()
	}()
	<-down.Done()
	restart()
	pushes.Wait()

	for n, p := range pushers {
		repo := prefix + "/" + p.name
		repeated := c.repeatedPuts(repo)
		switch {
		case results[n] == nil:
			c.run(skopeo + "copy docker://" + registry + "/" + repo + ":1 dir:pulled")
			c.t.Logf("%s: pushed; repeated PUTs: %v", repo, repeated)
		case p.mayGiveUp && len(repeated) == 0:
			c.t.Logf("%s: the client gave up: %v", repo, results[n])
		default:
			c.t.Errorf("%s: failed; repeated PUTs: %v: %v", repo, repeated, results[n])
		}
	}
}
