package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/test/faketime"
)

// startThreeVoters returns a cluster that has one image.
func startThreeVoters(t *testing.T) *restartableCluster {
	t.Helper()
	s := startCluster(t, freeAddresses(t, 3))
	s.takesPush(0, "layer")
	return s
}

// refuses waits until a command fails with a text. Other errors come from elections.
func refuses(t *testing.T, want string, command func() error) {
	t.Helper()
	succeeds(t, "the refusal "+want, func() error {
		err := command()
		if err == nil {
			t.Fatalf("the command succeeds, want %q", want)
		}
		if strings.Contains(err.Error(), want) {
			return nil
		}
		return err
	})
}

func TestADeadNodeMustGoBeforeARunningOne(t *testing.T) {
	faketime.Parallel(t)
	s, ctx := startThreeVoters(t), t.Context()
	unsettled(t)
	s.stops[1]()
	refuses(t, "no quorum without node n2", func() error { return s.local(0).RemoveMember(ctx, "n2", true) })
	refuses(t, "pushes would fail without node n2", func() error { return s.local(0).DrainMember(ctx, "n2", false) })
	s.takesPush(0, "second")

	succeeds(t, "the drain of the dead node", func() error { return s.local(0).DrainMember(ctx, "n1", false) })
	for _, name := range []string{"n1", "n2"} {
		succeeds(t, "the removal of "+name, func() error { return s.local(0).RemoveMember(ctx, name, false) })
		s.takesPush(0, name)
	}
}

func TestANodeWithoutItsDiskIsUnhealthyAndCannotReplaceAnother(t *testing.T) {
	faketime.Parallel(t)
	s, ctx := startThreeVoters(t), t.Context()
	s.takesPush(1, "second") // a node without blobs would accept the empty directory as its disk
	unplug(t, s.cfgs[1].Data)
	refuses(t, "pushes would fail without node n2", func() error { return s.local(0).DrainMember(ctx, "n2", false) })

	for i := range s.cfgs {
		succeeds(t, "the list has the cause", func() error {
			all, err := s.local(i).Members(ctx)
			if err == nil && (!strings.Contains(all[1].HealthNote(), "disk") || all[2].HealthNote() != "") {
				return fmt.Errorf("node %d lists %+v", i, all)
			}
			return err
		})
	}
}

func TestPushesThatFailBesideADrainNameIt(t *testing.T) {
	faketime.Parallel(t)
	s := startThreeVoters(t)
	succeeds(t, "the drain", func() error { return s.local(0).DrainMember(t.Context(), "n2", false) })
	s.stops[1]()
	eventually(t, "the status names the remedy", func() bool {
		status, err := s.local(0).Status(t.Context())
		return err == nil && strings.Contains(fmt.Sprint(status.Problems), "skerry cluster activate")
	})
}

func TestARecoveryCountsOnlyTheBlobsOfImages(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	s := startCluster(t, addresses[:1])
	s.takesPush(0, "layer")
	if status, answer := s.public(0).putBlob("team/app", []byte("remains")); status != http.StatusCreated {
		t.Fatalf("%d: %s", status, answer)
	}
	witness := s.next(addresses[1])
	witness.Witness = true
	stop := runNode(t, witness)
	stop()

	err := cluster.Recover(t.Context(), witness.Data, discardLogger(), func(r cluster.Remainder) error {
		return fmt.Errorf("%d of %d blobs, %d bytes", r.LostBlobs, r.Blobs, r.LostBytes)
	})
	if want := "1 of 2 blobs, 5 bytes"; fmt.Sprint(err) != want {
		t.Errorf("the recovery would lose %v, want %s", err, want)
	}
}
