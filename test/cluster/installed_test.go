//go:build cluster

package cluster

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

// The package has started a registry on three machines, and at most one is used. They get peers in any order, and are
// killed while they find each other.
func TestInstalledNodesFormOneCluster(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 2, 1}, {2, 1, 0}, {0, 1, 2}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}}
	for i, order := range orders[:rounds.Of(1, len(orders))] {
		for used := -1; used < len(order); used++ {
			t.Run(fmt.Sprintf("order %v used %d", order, used), func(t *testing.T) {
				formInstalled(t, rand.New(rand.NewPCG(uint64(i), uint64(used+1))), order, used)
			})
		}
	}
}

func formInstalled(t *testing.T, random *rand.Rand, order []int, used int) {
	addresses := await.OwnAddresses(t, len(order))
	var nodes []*skerry.Server
	for i, address := range addresses {
		nodes = append(nodes, skerry.Start(t, skerry.Options{
			Listen: address, Env: []string{eager}, Args: []string{"--node", fmt.Sprint("n", i)},
		}))
	}
	stays, layer := nodes[max(0, used)], []byte("the only image")
	if used >= 0 {
		if err := stays.Push("team/app", "v1", layer); err != nil {
			t.Fatal(err)
		}
	}
	restart := func(s *skerry.Server) {
		if err := s.Launch(); err != nil {
			t.Fatal(err)
		}
		wait.For(t.Context(), time.Duration(random.IntN(1<<(6+random.IntN(6))))*time.Millisecond)
	}
	secret := strings.TrimSpace(stays.Must("cluster", "secret"))
	for _, i := range order {
		s := nodes[i]
		s.Options.Env = append(s.Options.Env, "SKERRY_CLUSTER_SECRET="+secret, "SKERRY_PEERS="+strings.Join(addresses, ","))
		restart(s)
	}
	for range 8 {
		restart(nodes[random.IntN(len(nodes))])
	}

	stays.Await("all nodes vote", func() error {
		if out, _ := stays.Run("cluster", "members", "--data", stays.Options.Data); strings.Count(out, " voter ") != 2 {
			return fmt.Errorf("members: %s", out)
		}
		return nil
	})
	for _, s := range nodes {
		s.CA, s.Password = stays.CA, stays.Password
		s.Connect(s.URL)
		if used >= 0 {
			s.Await("the image", func() error { return s.Pull("team/app", "v1", layer) })
		}
		s.Await("a push", func() error { return s.Push("team/app", "v2", []byte(s.URL)) })
	}
}
