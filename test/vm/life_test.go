//go:build vm

package vm_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// guestAddress is where the registry listens in the machine. QEMU assigns it by DHCP.
const guestAddress = "10.0.2.15:5000"

func TestServiceSurvivesAnUpgradeALateDiskAndPowerCuts(t *testing.T) {
	m := newMachine(t)
	m.boot(dataDisk)
	m.install("old") // its first registry stays hidden below the mount point
	m.run(`systemctl stop skerry
		echo 'LABEL=data /var/lib/skerry ext4 nofail,x-systemd.device-timeout=10 0 2' >>/etc/fstab
		systemctl daemon-reload; mount /var/lib/skerry; systemctl start skerry`)
	c := newClient(m)
	c.connect("localhost:5000")
	c.push("old")

	m.install("new")
	c.connect(guestAddress)
	c.push("upgraded")
	c.pullAll()

	m.cutPower()
	m.boot()
	const missing = "systemctl status skerry | grep 'a disk is not mounted at /var/lib/skerry'"
	m.await(missing)
	m.run("skerry status 2>&1 | grep 'a disk is not mounted'")
	m.attach(dataDisk)
	c.pullAll()

	for round := range 3 {
		c.pushUntilPowerCut(round)
		m.boot(dataDisk)
		c.pullAll()
	}

	// As with ZFS, no file of the system names the disk. Also, the system disk is full.
	m.run("sed -i /LABEL=data/d /etc/fstab; sync")
	m.cutPower()
	m.boot(dataDisk)
	m.await(missing)
	m.run(`systemctl stop skerry; fallocate -l 9G /full || true
		for n in 1 2 3; do sync; cat /dev/zero >/full$n || true; done; ! mkdir /tmp/room`)
	m.run("systemctl start --no-block skerry; mount -L data /var/lib/skerry")
	c.pullAll()
	c.push("last")
	m.run("skerry check; skerry status | grep 'All is well'")
	t.Logf("%d acknowledged images were pulled", len(c.acknowledged)-1)
}

// A client keeps the CA and the password of the first day, so it notices another registry.
type client struct {
	m            *machine
	server       *skerry.Server
	acknowledged []string // tags
}

func newClient(m *machine) *client {
	s := skerry.New(m.t, skerry.Options{Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+m.registry)
	}})
	s.Password = m.run("cat /var/lib/skerry/admin-password")
	s.CA = filepath.Join(m.dir, "ca.crt")
	if err := os.WriteFile(s.CA, []byte(m.run("cat /var/lib/skerry/trust/ca.crt")), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return &client{m: m, server: s}
}

// connect sets the address for which the certificate must be valid.
func (c *client) connect(address string) { c.server.Connect("https://" + address) }

func (c *client) push(tag string) {
	c.m.t.Helper()
	if err := c.server.Push("team/app", tag, layerOf(tag)); err != nil {
		c.m.t.Fatalf("push %s: %v", tag, err)
	}
	c.acknowledged = append(c.acknowledged, tag)
}

// pushUntilPowerCut cuts the power while three clients push, immediately after an acknowledgement.
func (c *client) pushUntilPowerCut(round int) {
	const before = 20 // pushes
	pushed := make(chan string)
	var pushers sync.WaitGroup
	for pusher := range 3 {
		pushers.Go(func() {
			for n := range 2 * before {
				tag := fmt.Sprintf("%d-%d-%d", round, pusher, n)
				if c.server.Push("team/app", tag, layerOf(tag)) != nil {
					return
				}
				pushed <- tag
			}
		})
	}
	go func() {
		pushers.Wait()
		close(pushed)
	}()
	count := 0
	for tag := range pushed {
		c.acknowledged = append(c.acknowledged, tag)
		count++
		if count == before {
			c.m.cutPower()
		}
	}
	if count < before {
		c.m.t.Fatalf("the pushes failed after %d images, before the power cut", count)
	}
}

// pullAll waits for the service, and pulls every acknowledged image.
func (c *client) pullAll() {
	c.m.t.Helper()
	c.m.await("systemctl is-active skerry")
	for _, tag := range c.acknowledged {
		if err := c.server.Pull("team/app", tag, layerOf(tag)); err != nil {
			c.m.t.Fatalf("pull %s: %v", tag, err)
		}
	}
}

func layerOf(tag string) []byte {
	layer := make([]byte, 200<<10)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(tag))).Read(layer)
	return layer
}
