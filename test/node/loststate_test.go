package node_test

import (
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/test/faketime"
)

var allLosses = flag.Bool("all-losses", false, "test each part of a data directory and each pair, not only a selection")

// directoryParts returns the names in each part of a data directory.
func directoryParts() map[string][]string {
	return map[string][]string{
		"meta": {"meta"}, "raft": {"raft"}, "spare": {"spare"}, "storage": {"storage"}, "tls": {"tls"},
		"id": {"node-id"}, "member": {"member"},
		"notes": {"position", "members", "addresses", "conditions", "scrub", "storage-disk", "admin-password", "trust"},
	}
}

// losses returns the selection, and with -all-losses each part and each pair as missing, empty and older.
func losses(selection ...string) []string {
	if !*allLosses {
		return selection
	}
	var single []string
	for _, part := range slices.Sorted(maps.Keys(directoryParts())) {
		earlier := single
		for _, state := range []string{"missing", "empty", "older"} {
			single = append(single, part+"="+state)
			for _, other := range earlier {
				selection = append(selection, other+" "+part+"="+state)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(append(selection, single...))))
}

// copyOfData returns a copy of the data directory of the stopped node.
func (f *corruptibleNode) copyOfData() string {
	f.remove("storage/reserve")
	dir := filepath.Join(f.t.TempDir(), "copy")
	f.copyTree(dir, f.cfg.Data)
	return dir
}

// copyTree replaces a file or a directory by a copy of another one, which need not exist.
func (f *corruptibleNode) copyTree(to, from string) {
	f.must(os.RemoveAll(to))
	f.must(filepath.WalkDir(from, func(path string, entry fs.DirEntry, _ error) error {
		target := to + strings.TrimPrefix(path, from)
		if entry == nil {
			return nil
		}
		if entry.IsDir() {
			return os.Mkdir(target, 0o700)
		}
		b, err := os.ReadFile(path)
		f.must(err)
		return os.WriteFile(target, b, 0o600)
	}))
}

// lose applies a result of losses to the stopped node.
func (f *corruptibleNode) lose(loss, older string) {
	for one := range strings.FieldsSeq(loss) {
		part, state, _ := strings.Cut(one, "=")
		for _, name := range directoryParts()[part] {
			path := filepath.Join(f.cfg.Data, name)
			info, err := os.Stat(path)
			f.remove(name)
			switch {
			case state == "older":
				f.copyTree(path, filepath.Join(older, name))
			case state == "missing" || err != nil:
			case info.IsDir():
				f.must(os.Mkdir(path, 0o700))
			default:
				f.writeFile(name, nil)
			}
		}
	}
}

// refusal returns the error of the start, or a status with one of the texts. It returns "" if there is neither.
func (f *corruptibleNode) refusal(texts ...string) string {
	if err := f.ended.Load(); err != nil {
		return (*err).Error()
	}
	_, status := f.local(http.MethodGet, api.Prefix+"/status", nil)
	if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(status, text) }) {
		return status
	}
	return ""
}

// tagStatus returns the HTTP status for a tag.
func (f *corruptibleNode) tagStatus(tag string) int {
	status, _ := f.local(http.MethodGet, "/v2/a/b/manifests/"+tag, nil)
	return status
}

// startOrRefuse starts a single node, and returns its refusal. It returns "" if the node has the tag "latest".
func (f *corruptibleNode) startOrRefuse() (refusal string) {
	f.start()
	f.await("a registry or a refusal", func() bool {
		status := f.tagStatus("latest")
		refusal = f.refusal("cannot repair itself yet", "LogCorrupt")
		if refusal == "" && status == http.StatusNotFound {
			f.t.Fatal("the registry has lost an image silently")
		}
		return refusal != "" || status == http.StatusOK
	})
	return refusal
}

func TestASingleNodeWithLostStateIsRightOrHasAWayForward(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	older := f.copyOfData()
	f.remove("spare") // the start makes a newer one
	f.start()
	f.await("a new spare copy", func() bool { return f.spareCopies() != "" })
	f.push("latest")
	f.stop()
	newest := f.copyOfData()
	f.mayEnd = true
	for _, loss := range losses(
		"meta=empty raft=empty", "meta=older raft=older", "meta=missing raft=older", "raft=missing", "raft=older",
		"id=empty raft=empty", "meta=empty raft=empty notes=missing", "meta=missing spare=missing",
		"meta=missing raft=missing spare=missing notes=missing id=missing",
	) {
		t.Log(loss)
		f.copyTree(f.cfg.Data, newest)
		f.lose(loss, older)
		spare := f.spareCopies()
		refusal := f.startOrRefuse()
		if refusal == "" {
			f.wantBlobOrProblem(loss)
			f.stop()
			continue
		}
		f.stop()
		again := f.startOrRefuse()
		f.stop()
		if again == "" || !strings.Contains(refusal, "--salvage") || f.spareCopies() != spare {
			t.Fatalf("refusal: %s\nsecond start: %s\nspare copy: %q, was %q", refusal, again, f.spareCopies(), spare)
		}
		f.salvageAfter(loss)
	}
}

// The pages of an old checkpoint have been reused, and the latest state has a wrong bit. So neither state is intact.
func TestASalvageKeepsTheTagsOfAStaleCheckpointDespiteMoreDamage(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()

	type stop struct {
		data string
		tags int64
	}
	var stops []stop
	tags := int64(1) // startCorruptible has pushed one
	// Small changes reuse only some pages of a checkpoint, and can leave its checksums in the file.
	for _, pushes := range []int{100, 1, 3, 1, 6, 1, 2, 1} {
		f.start()
		for range pushes {
			tags++
			f.push(fmt.Sprint("v", tags))
		}
		f.stop()
		stops = append(stops, stop{f.copyOfData(), tags})
	}

	const stopsLater = 2
	for i, stale := range stops[:len(stops)-stopsLater] {
		f.copyTree(f.cfg.Data, stops[i+stopsLater].data)
		f.copyTree(filepath.Join(f.cfg.Data, "meta/CURRENT"), filepath.Join(stale.data, "meta/CURRENT"))
		f.remove("raft")
		f.remove("spare")
		f.flip("meta/*.db", "format") // the key of an internal record

		report, err := cluster.Salvage(t.Context(), f.cfg.Data, discardLogger())
		f.must(err)
		if report.Tags < stale.tags {
			t.Errorf("the checkpoint had %d tags, and the salvage keeps %d", stale.tags, report.Tags)
		}

		isKept := func(s cluster.SourceReport) bool { return s.Tags == report.Tags && s.Time.Equal(report.Time) }
		if len(report.Sources) < 3 || !slices.ContainsFunc(report.Sources, isKept) {
			t.Errorf("the report has the sources %+v", report.Sources)
		}
	}
}

func (f *corruptibleNode) spareCopies() string {
	files, _ := filepath.Glob(filepath.Join(f.cfg.Data, "spare", "*.db"))
	return strings.Join(files, " ")
}

// wantBlobOrProblem expects the newest blob and a push. After a loss of blobs, it expects an unhealthy status.
func (f *corruptibleNode) wantBlobOrProblem(loss string) {
	_, blob := f.local(http.MethodGet, "/v2/a/b/blobs/"+digestOf([]byte("latest")), nil)
	switch {
	case strings.Contains(loss, "storage"):
		f.await("a problem with the blobs", func() bool { return f.refusal(`"level":"critical"`, `"level":"warning"`) != "" })
	case blob != "latest":
		f.t.Fatalf("the blob is %q", blob)
	default:
		f.push("next")
	}
}

// salvageAfter expects that a salvage gives a working registry and reports any loss, unless no copy is left.
func (f *corruptibleNode) salvageAfter(loss string) {
	hopeless := f.spareCopies() == "" && (strings.Contains(loss, "meta=missing") || strings.Contains(loss, "meta=empty"))
	report, err := cluster.Salvage(f.t.Context(), f.cfg.Data, discardLogger())
	if hopeless && strings.Contains(fmt.Sprint(err), "skerry restore") {
		return
	}
	f.must(err)
	f.start()
	defer f.stop()
	f.pull("precious")
	f.reports("skerry gc --resume")
	kept := f.tagStatus("latest") == http.StatusOK
	if !kept && (!strings.Contains(loss, "meta") || report.Missing == 0 && !strings.Contains(loss, "notes")) {
		f.t.Fatalf("the newest image is lost: %+v", report)
	}
	if !strings.Contains(loss, "storage") {
		f.push("next")
	}
}

// The damaged node starts together with one that has missed a push. It must not elect that one.
func TestAMemberWithLostStateElectsNoStaleLeader(t *testing.T) {
	t.Parallel()
	for name, cases := range map[string][]string{
		"founder": losses("meta=missing raft=missing"),
		"member":  losses("meta=empty raft=empty notes=missing", "meta=older raft=older"),
	} {
		faketime.Run(t, name, func(t *testing.T) {
			all := startCorruptible(t, 3)
			i := slices.IndexFunc(all, func(f *corruptibleNode) bool {
				_, err := os.Stat(filepath.Join(f.cfg.Data, "member"))
				return (err == nil) == (name == "member")
			})
			loseInCluster(all[i], all[(i+1)%3], all[(i+2)%3], cases)
		})
	}
}

func loseInCluster(damaged, stale, intact *corruptibleNode, cases []string) {
	const election = 200 * time.Millisecond
	damaged.stop()
	stale.stop()
	older := damaged.copyOfData()
	damaged.start()
	intact.push("latest")
	damaged.pull("latest")
	newest := map[*corruptibleNode]string{}
	for _, f := range []*corruptibleNode{damaged, stale, intact} {
		f.stop()
		f.cfg.Election = election
		newest[f] = f.copyOfData()
	}
	damaged.mayEnd = true
	for _, loss := range cases {
		damaged.t.Log(loss)
		for f, data := range newest {
			f.copyTree(f.cfg.Data, data)
		}
		damaged.lose(loss, older)
		damaged.start()
		stale.start()
		<-time.After(6 * election) // time for a wrong election
		intact.start()
		stale.pull("latest")
		if strings.Contains(loss, "meta") && strings.Contains(loss, "raft") { // the node heals
			damaged.pull("latest")
			intact.stop()
			damaged.push("next")
		}
		damaged.await("a registry or a remedy", func() bool {
			return damaged.tagStatus("latest") == http.StatusOK ||
				strings.Contains(damaged.refusal("join again"), "join again") || // the error, or else the status
				strings.Contains(loss, "tls") && stale.refusal("another CA", "another cluster") != ""
		})
		for f := range newest {
			f.stop()
		}
	}
}

func TestOnlyARecoverySalvagesANodeOfACluster(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 2)
	for _, f := range all {
		f.stop()
	}
	f := all[1]
	f.flip("meta/*.db", "restarted-n0")
	f.remove("spare")
	f.remove("members") // the database knows the other node, too
	f.remove("member")
	_, err := cluster.Salvage(t.Context(), f.cfg.Data, discardLogger())
	if !strings.Contains(fmt.Sprint(err), "cluster recover") {
		t.Fatalf("salvage of a member: %v", err)
	}
	proceed := func(cluster.SalvageReport) error { return nil }
	report, err := cluster.SalvageCluster(t.Context(), f.cfg.Data, discardLogger(), proceed)
	if err != nil || !slices.Equal(report.Others, []string{"n0"}) {
		t.Fatalf("report %+v, error %v", report, err)
	}
	f.start()
	f.push("alone")

	joining := all[0]
	joining.remove(".")
	joining.start()
	joining.pull("precious")
	joining.reports("Node n0 deletes nothing automatically")
	_, err = socketClient(joining.cfg.Data).Collect(t.Context(), api.CollectRequest{Resume: true})
	f.must(err)
	f.await("deletion resumes", func() bool { return f.refusal("Node n1 deletes nothing") == "" })
}
