//go:build runtimes

package runtimes

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"skerry.dev/skerry/test/skerry"
	"skerry.dev/skerry/tls/tlstest"
)

const balancerAddress = "10.7.0.1:5443"

const balancerConfig = `defaults
  mode http
  log stdout format raw local0
  timeout connect 5s
  timeout client 15m
  timeout server 15m
  option redispatch 1
listen registry
  bind ` + balancerAddress + ` ssl crt balancer.pem
  log-format "%HM %ST %s %HP"
  http-request set-header X-Forwarded-Proto https
  balance roundrobin
  option httpchk GET /readyz
  default-server ssl verify required ca-file /var/lib/n0/tls/ca.crt check inter 500ms fall 1 rise 1
  timeout check 10s
`

// A cluster is three nodes behind haproxy, without affinity. Uploads to the namespace n0 start on the node n0 while it
// is ready, and so on.
type cluster struct {
	*machine
	nodes   []*skerry.Server
	haproxy *daemon
	pause   atomic.Pointer[uploadPause]
}

// An uploadPause stops each client connection after its first MiB, so that a layer outlasts any drain.
type uploadPause struct {
	waiting atomic.Int32
	over    <-chan struct{}
}

func (m *machine) cluster() *cluster {
	m.t.Helper()
	c, config := &cluster{machine: m}, balancerConfig
	m.t.Setenv("SKERRY_DATA", "/var/lib/n0")
	for n := range 3 {
		name, address := fmt.Sprint("n", n), fmt.Sprintf("10.7.0.%d", n+1)
		node := skerry.New(m.t, skerry.Options{
			Data: "/var/lib/" + name, Listen: address + ":5001",
			Args: []string{"--node", name, "--name", address, "--drain-timeout", "1s", "--public-url", "https://" + registry},
		})
		if n > 0 {
			token := m.run("skerry cluster token create 2>/dev/null")
			node.Options.Args = append(node.Options.Args, "--join", c.nodes[0].URL, "--token", token)
			node.Password = c.nodes[0].Password
		}
		node.Restart()
		c.nodes = append(c.nodes, node)
		config += fmt.Sprintf("  use-server %s if METH_POST { path_beg /v2/%[1]s/ }\n  server %[1]s %s\n", name, node.Addr)
	}

	ca := tlstest.NewCA(m.t, "balancer")
	cert, key := ca.Issue(m.t, tlstest.Template("server", "registry.example")).Write(m.t, workDir, "front")
	caFile, _ := ca.Write(m.t, workDir, "front-ca")
	m.run("cat " + cert + " " + key + " >balancer.pem")
	m.run("install -Dt /usr/local/share/ca-certificates " + caFile + "; update-ca-certificates")
	m.write("haproxy.cfg", config)
	c.haproxy = m.start("haproxy -db -n 200 -f haproxy.cfg")
	c.listen()
	return c
}

// awaitNodes waits until all nodes vote, and haproxy uses them.
func (c *cluster) awaitNodes() {
	c.t.Helper()
	c.await(`[ $(skerry cluster members | grep -cE ' (voter|leader) +active') = 3 ]`)
	for n := range c.nodes {
		c.await(fmt.Sprintf("curl -sX POST https://%s/v2/n%d/probe; tail -n 1 %s | grep ' n%[2]d /v2/n%[2]d/probe'",
			registry, n, c.haproxy.log))
	}
}

// listen connects clients to haproxy.
func (c *cluster) listen() {
	l, err := net.Listen("tcp", "10.7.0.1:5000")
	c.check(err)
	c.t.Cleanup(func() { c.check(l.Close()) })

	go func() { // ends with the listener
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go c.relay(client) // ends with haproxy
		}
	}()
}

// relay ignores errors, because the client sees them as a closed connection.
func (c *cluster) relay(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", balancerAddress)
	if err != nil {
		return
	}
	defer server.Close()

	go func() { // ends with either connection
		defer server.Close()
		if _, err := io.CopyN(server, client, 1<<20); err != nil {
			return
		}
		pause := c.pause.Load()
		pause.waiting.Add(1)
		<-pause.over
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}

// repeatedPuts returns the statuses of the PUTs to a repository that have followed another PUT to the same upload.
func (c *cluster) repeatedPuts(repo string) (statuses []string) {
	seen := map[string]bool{}
	for line := range strings.Lines(c.run("cat " + c.haproxy.log)) {
		fields := strings.Fields(line)
		if !strings.HasPrefix(line, "PUT ") || !strings.Contains(line, "/v2/"+repo+"/blobs/uploads/") {
			continue
		}

		status, path := fields[1], fields[3]
		if seen[path] {
			statuses = append(statuses, status)
		}
		seen[path] = true
	}
	return statuses
}
