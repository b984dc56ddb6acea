package lines_test

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

var (
	firstSeed  = flag.Uint64("seed", 1, "the first seed")
	seeds      = flag.Uint64("seeds", 0, "how many random mixes to try")
	givenMixes = flag.String("mixes", "", "mixes as in the names of the tests, separated by spaces")
)

var fixedMixes = []string{
	"import,short,fast,none,layer,503,heads",
	"import,short,thin,none,layer,503,job",
	"import,short,fast,none,base,silent,none",
	"import,long,fast,none,storage,502,none",
	"import,short,fast,429,none,502,pulls",
	"import,short,fast,503,row,503,pulls",
	"import,short,thin,downloads,none,502,job",
	"import,short,fast,none,brief,502,joins",
	"import,short,fast,none,mirror-brief,503,none",
	"import,short,fast,none,mirror-dead,closed,none",
	"import,short,fast,none,origin-dead,503,none",
	"mirror,short,fast,none,mirror-dead,502,none",
	"mirror,short,outages,none,manifest,502,none",
	"site,short,fast,none,base,503,heads",
	"create,long,fast,none,storage,502,none",
	"create,long,fast,none,storage,late,none",
	"create,short,fast,none,layer,firewall,none",
	"load,short,fast,connections,manifest,503,none",
}

// The laws are in appliance/remote/laws.go.
func TestTheLawsHoldForMixedFaults(t *testing.T) {
	all := strings.Fields(*givenMixes)
	count := *seeds
	if len(all) == 0 && count == 0 {
		all, count = slices.Clone(fixedMixes), rounds.Of[uint64](0, 30)
	}
	for n := range count {
		all = append(all, randomMix(*firstSeed+n).String())
	}

	for _, name := range all {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, err := parseMix(name)
			if err != nil {
				t.Fatal(err)
			}
			sitestest.Run(t, func(w *sitestest.World) { newTrial(w, m).run() })
		})
	}
}

// A trial runs the work of one mix, first with its faults, and then without them.
type trial struct {
	*voyage
	mix
	work        func() error
	damaged     matcher
	firstDamage func() time.Time
	signatures  []ocitest.Image // only the mirror has them

	// The results of the work with the faults.
	err        error
	took, idle time.Duration
}

func newTrial(w *sitestest.World, m mix) *trial {
	t := &trial{voyage: newVoyage(w, m.length()), mix: m}
	t.firstDamage = sync.OnceValue(time.Now)
	damaged := t.voyage.damaged(m)
	t.damaged = func(r *http.Request) bool { return damaged(r) && !t.firstDamage().IsZero() }

	if m.isBundle() {
		t.work = ways["bundle "+m.way](t.voyage)
	} else {
		t.work = ways[m.way](t.voyage)
	}
	if m.hasMirror() {
		t.fillMirror()
	}
	return t
}

// fillMirror copies the images to the mirror, and signs them there: in turn with a tag, and with a referrer.
func (t *trial) fillMirror() {
	for n, i := range t.images {
		signature, tag := i.Signature(fmt.Sprint(n))
		if n%2 == 1 {
			signature = i.SignatureBundle(fmt.Sprint(n))
			tag = signature.Digest.String()
		}
		i.Push(t.T, t.shoreClient(), mirrorRepo, fmt.Sprint(n))
		t.signatures = append(t.signatures, signature.Push(t.T, t.shoreClient(), mirrorRepo, tag))
	}
	t.ship.Upstream.SetMirror(source, mirrorHost+"/"+mirrorRepo)
}

func (t *trial) run() {
	defer t.Pass(time.Minute) // a lookup of the cache outlives its client
	t.workWithFaults()
	t.T.Logf("%v of %v, idle for %v, %d images: %.300v", t.took, t.usualTime(), t.idle, t.arrived(), t.err)

	for n, law := range []func() error{t.finishes, t.ends, t.sparesOthers, t.hidesNoGap, t.heals} {
		if err := law(); err != nil {
			t.T.Fatalf("law %d: %.400v", n+1, err)
		}
	}
}

func (t *trial) workWithFaults() {
	var gains gainWatch
	f := t.fault()
	limit := f.limit
	f.limit = func(shore http.Handler) http.Handler {
		damaged := failing(gains.around(shore), t.damaged, t.symptom)
		hosts := http.NewServeMux() // each has its own limit
		hosts.Handle("/", limit(damaged))
		hosts.Handle(mirrorHost+"/", limit(damaged))
		return hosts
	}
	t.spoil(f)

	defer t.beginOthers(t.others)()
	t.patience = t.usualTime() + t.excusedTime() + 30*time.Minute
	defer time.AfterFunc(t.patience, func() { t.spoil(fault{}) }).Stop() // ends work that would wait for ever

	began := time.Now()
	t.err = t.work()
	t.took, t.idle = time.Since(began).Round(time.Second), gains.idle().Round(time.Second)
}

// finishes checks law 1.
func (t *trial) finishes() error {
	if t.lacking > 0 || t.damage == "mirror-dead" {
		return nil
	}
	if n := t.missingSignatures(); n > 0 && t.err == nil {
		return fmt.Errorf("%d signatures are missing", n)
	}
	return t.err
}

// ends checks law 2. A mirror and a site have no visible end.
func (t *trial) ends() error {
	if !t.isCommand() || t.err == nil {
		return nil
	}
	if t.idle > 3*time.Minute+t.excusedTime() && t.damage != "storage" {
		return fmt.Errorf("the job has ended %v after its last gain", t.idle)
	}
	if lasted := time.Since(t.firstDamage()); t.damage == "storage" && lasted > 5*time.Minute+t.excusedTime() {
		return fmt.Errorf("the dead storage has cost %v", lasted)
	}
	return nil
}

// sparesOthers checks law 3. A load ends at its first bad object.
func (t *trial) sparesOthers() error {
	if good := len(t.images) - t.lacking; t.arrived() < good && t.way != "load" {
		return fmt.Errorf("%d of %d good images have arrived", t.arrived(), good)
	}

	delay := 4 * time.Minute
	if t.damage == "row" && (t.limit != "none" || t.list == "long") { // the bad images wait one after the other
		delay *= time.Duration(t.lacking)
	}
	if most := t.usualTime() + delay + t.excusedTime(); t.took > most {
		return fmt.Errorf("the job has taken %v, want at most %v", t.took, most)
	}
	return nil
}

// hidesNoGap checks law 4.
func (t *trial) hidesNoGap() error {
	if t.arrived() > len(t.images)-t.lacking {
		return fmt.Errorf("%d images have their tags, although %d are bad", t.arrived(), t.lacking)
	}
	if t.isCommand() && t.lacking > 0 && t.err == nil {
		return fmt.Errorf("the command succeeds without %d images", t.lacking)
	}
	if t.missingSignatures() == 0 {
		return nil
	}

	said := fmt.Sprint(t.err)
	if t.way == "mirror" {
		t.Pass(time.Minute)
		said = fmt.Sprint(t.ship.Upstream.Cache.UpstreamStatus()[0].Failing)
	}
	if !strings.Contains(said, mirrorHost) {
		return fmt.Errorf("signatures are missing, but the result is: %s", said)
	}
	return nil
}

// heals checks law 5.
func (t *trial) heals() error {
	if t.lacking == 0 && t.missingSignatures() == 0 {
		return nil
	}

	if t.isCommand() {
		t.spoil(fault{})
		t.Pass(time.Minute) // the pause that the error has named
	} else {
		t.Pass(20 * time.Minute) // the pauses between the runs grow
		t.spoil(fault{})
		t.Pass(8 * time.Minute)
	}

	t.lacking, t.patience = 0, 0
	if err := t.work(); err != nil {
		return err
	}
	if n := t.missingSignatures(); n > 0 {
		return fmt.Errorf("%d signatures are still missing", n)
	}
	return nil
}

func (t *trial) missingSignatures() (n int) {
	for _, s := range t.signatures {
		stored, err := t.ship.Meta.Blob(meta.RepoName(cached), s.Blobs[len(s.Blobs)-1].Digest)
		if err != nil || stored.Remote {
			n++
		}
	}
	return n
}
