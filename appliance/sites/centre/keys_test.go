package centre_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/centre"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A keyWorld is a centre whose key is rotated.
type keyWorld struct{ *sitestest.World }

// rotate stores the result of NextKey or FreshKey, and returns the new fingerprint.
func (w keyWorld) rotate(swaps []meta.SecretSwap, err error) string {
	w.T.Helper()
	w.Must(err)
	w.Must(w.Centre.Meta.SwapSecrets(w.T.Context(), swaps, "ann"))
	return w.status().Fingerprint
}

func (w keyWorld) status() centre.KeyStatus {
	s, err := w.Centre.KeyStatus()
	w.Must(err)
	return s
}

func (w keyWorld) change(s *sitestest.Site, q api.CentreChange) {
	w.T.Helper()
	_, err := s.Agent.Change(w.T.Context(), q)
	w.Must(err)
	w.Pass(syncTakes)
}

// contact lets a site sync, or carries a disk there and back. It returns why the site has refused the disk.
func (w keyWorld) contact(s *sitestest.Site, byDisk bool) (refused error) {
	if !byDisk {
		s.Messages.Store(sitestest.Plenty)
		w.change(s, api.CentreChange{Action: api.CentreResume})
		w.Pass(4 * syncTakes)
		s.Messages.Store(0)
		return nil
	}
	d := carrier.Disk(w.Dir())
	_, err := w.Centre.Write(d, s.Name)
	w.Must(err)
	_, refused = s.Read(d)
	_, err = w.Centre.Read(d, s.Name)
	w.Must(err)
	return refused
}

// A keySite is what the model knows of a site.
type keySite struct {
	*sitestest.Site
	byDisk           bool
	trusts, reported string // fingerprints
	backup           sitestest.Backup
	inBackup         string
}

// A keyModel has the fingerprints of the centre's keys.
type keyModel struct {
	keyWorld
	keys, exposed []string // the current key is the last of keys
	backup        sitestest.Backup
	inBackup      [2][]string // keys and exposed
	sites         []*keySite
	disk          carrier.Disk // an earlier disk for the site without a line
	onDisk        []string     // the keys at that time
}

// TestModelOfKeys rotates the key between contacts, restarts and restores. A site must move exactly along handovers and
// by skerry site trust, and the centre must name each site that lacks its key.
func TestModelOfKeys(t *testing.T) {
	for seed := range rounds.Of[uint64](6, 200) {
		sitestest.Run(t, func(w *sitestest.World) {
			m, random := newKeyModel(keyWorld{w}), rand.New(rand.NewPCG(seed, 0))
			var trace []string
			for range 30 {
				s := m.sites[random.IntN(len(m.sites))]
				trace = append(trace, s.Name+": "+m.step(s, random.IntN(13)))
				if err := m.check(); err != nil {
					w.T.Fatalf("seed %d: %v\n%s", seed, err, strings.Join(trace, "\n"))
				}
			}
		})
	}
}

func newKeyModel(w keyWorld) *keyModel {
	m := &keyModel{keyWorld: w, disk: carrier.Disk(w.Dir())}
	for _, name := range []string{"line", "disk"} {
		s := &keySite{Site: w.NewSite(name, nil), byDisk: name == "disk"}
		s.Join(s.byDisk)
		w.Must(w.contact(s.Site, s.byDisk))
		m.keys = []string{w.status().Fingerprint}
		s.trusts, s.reported, s.backup, s.inBackup = m.keys[0], m.keys[0], s.Backup(), m.keys[0]
		m.sites = append(m.sites, s)
	}
	m.backup, m.inBackup = w.Centre.Backup(), [2][]string{m.keys}
	return m
}

func (m *keyModel) step(s *keySite, n int) string {
	current := m.keys[len(m.keys)-1]
	switch n {
	case 0, 1, 2:
		m.keys = append(slices.Clone(m.keys), m.rotate(m.Centre.NextKey()))
		return "rotate"
	case 3:
		m.exposed, m.keys = slices.Concat(m.exposed, m.keys), []string{m.rotate(m.Centre.FreshKey())}
		return "rotate after a compromise"
	case 4:
		m.change(s.Site, api.CentreChange{Action: api.CentreTrust, Fingerprint: current})
		s.trusts = current
		return "trust"
	case 5:
		m.Centre.Restart()
		s.Restart()
		return "restart both"
	case 6:
		s.Restore(s.backup)
		s.Restart()
		s.trusts = s.inBackup
		return "restore the site"
	case 7:
		m.Centre.Restore(m.backup)
		m.keys, m.exposed = m.inBackup[0], m.inBackup[1]
		for _, s := range m.sites {
			s.reported = m.keys[0]
		}
		return "restore the centre"
	case 8: // the site reads a disk that was written earlier, and its report is lost
		s = m.sites[1]
		_, _ = s.Read(m.disk)
		if slices.Contains(m.onDisk, s.trusts) {
			s.trusts = m.onDisk[len(m.onDisk)-1]
		}
		m.disk, m.onDisk = carrier.Disk(m.Dir()), m.keys
		_, err := m.Centre.Write(m.disk, s.Name)
		m.Must(err)
		return "a late disk"
	}
	follows := slices.Contains(m.keys, s.trusts)
	if follows {
		s.trusts = current
	}
	_ = m.contact(s.Site, s.byDisk) // after a restore, the first disk or its report may be refused
	refused := m.contact(s.Site, s.byDisk)
	if s.byDisk && follows != (refused == nil) {
		m.T.Errorf("the site may follow: %t, but it reads the disk with the result %v", follows, refused)
	}
	if !follows && s.byDisk { // the site has heard nothing, so the centre may ignore its report
		s.reported = ""
	} else {
		s.reported = s.trusts
	}
	return "contact"
}

func (m *keyModel) check() error {
	status := m.status()
	if status.Fingerprint != m.keys[len(m.keys)-1] {
		return fmt.Errorf("the centre has the key %s", status.Fingerprint)
	}
	for _, s := range m.sites {
		own, err := s.Agent.Status(m.T.Context())
		if err != nil || own.CentreKey != s.trusts {
			return fmt.Errorf("%s trusts %s (%w), want %s", s.Name, own.CentreKey, err, s.trusts)
		}
		exposed := slices.Contains(m.exposed, s.reported)
		at := slices.Index(m.keys, s.reported)
		want := [3]bool{exposed, at < 0 && !exposed, at >= 0 && at < len(m.keys)-1}
		got := [3]bool{
			slices.Contains(status.Exposed, s.Name), slices.Contains(status.Unknown, s.Name),
			slices.Contains(status.Behind, s.Name),
		}
		row, err := m.Centre.Site(m.T.Context(), s.Name)
		if err != nil || s.reported != "" && (got != want || row.Exposed != exposed) {
			return fmt.Errorf("%s is exposed, unknown, behind: %v, want %v; its row is %+v (%w)", s.Name, got, want, row, err)
		}
	}
	return nil
}

// token returns a token for a new site.
func (w keyWorld) token(name string) sites.Token {
	w.Centre.EditSite(name, func(*resource.SiteObject) {})
	made, err := w.Centre.Token(w.T.Context(), api.SiteTokenRequest{Site: name, Replace: true})
	w.Must(err)
	token, err := sites.ParseToken(made.Token)
	w.Must(err)
	return token
}

// join joins with a token, and reports once.
func (w keyWorld) join(token sites.Token) {
	w.T.Helper()
	secret := sites.NewSecret(token.Site)
	_, err := w.Centre.Join(w.T.Context(), token.Join(secret, nil))
	w.Must(err)
	_, err = w.Centre.Sync(w.T.Context(), centre.Sync{Site: token.Site, Secret: secret})
	w.Must(err)
}

func TestASiteReadsAnOldDiskWithTwoSignatures(t *testing.T) {
	sitestest.Run(t, func(world *sitestest.World) {
		w, s := keyWorld{world}, world.NewSite("mine", nil)
		var first struct{ PrivateKey, PublicKey string }
		w.token("other")
		doc, err := w.Centre.Meta.Secret("centre")
		w.Must(errors.Join(err, json.Unmarshal(doc, &first)))
		w.rotate(w.Centre.NextKey())
		s.Join(true)

		d := carrier.Disk(w.Dir())
		_, err = w.Centre.Write(d, "mine")
		w.Must(err)
		file := filepath.Join(string(d), "sites", "mine.json")
		state, err := carrier.ReadSigned(file)
		w.Must(err)
		state.Latest = state.Signature
		state.Signature, err = bundle.SignText(first.PrivateKey, state.Text)
		w.Must(err)
		w.Must(carrier.WriteSigned(file, state))
		w.Must(os.WriteFile(filepath.Join(string(d), "centre.pub"), []byte(first.PublicKey), 0o600))

		_, err = s.Read(d)
		w.Must(err)
	})
}

func TestAFreshKeyRevokesUnusedTokens(t *testing.T) {
	sitestest.Run(t, func(world *sitestest.World) {
		w := keyWorld{world}
		token := w.token("late")
		w.rotate(w.Centre.FreshKey())
		_, err := w.Centre.Join(w.T.Context(), token.Join(sites.NewSecret("late"), nil))
		if remains := w.status().Remains(); !errors.Is(err, api.ErrUnauthorized) || len(remains) != 1 ||
			!strings.Contains(remains[0], "revoked: late") {
			w.T.Errorf("join: %v; it remains: %q", err, remains)
		}
		w.join(w.token("late"))
		if remains := w.status().Remains(); remains != nil {
			w.T.Errorf("after a new token, it remains: %q", remains)
		}
	})
}

func TestAStateOfAnImpostorDoesNotOutlastTheTrust(t *testing.T) {
	sitestest.Run(t, func(world *sitestest.World) {
		w, s := keyWorld{world}, world.NewSite("mine", nil)
		s.Join(true)
		w.Must(w.contact(s, true))
		var stolen struct{ PrivateKey, PublicKey string }
		doc, err := w.Centre.Meta.Secret("centre")
		w.Must(errors.Join(err, json.Unmarshal(doc, &stolen)))
		epoch, err := w.Centre.Meta.Epoch()
		w.Must(err)
		text, err := json.Marshal(sites.State{
			Epoch: epoch, Counter: 1 << 60, State: "forged", DesiredState: &sites.DesiredState{Site: "mine"},
		})
		w.Must(err)
		signature, err := bundle.SignText(stolen.PrivateKey, text)
		w.Must(err)
		forged := func() string {
			got, err := s.Agent.ReadDisk(w.T.Context(), api.CentreDiskRequest{
				CentreKey: stolen.PublicKey, State: &api.Signed{Text: text, Signature: signature},
			})
			w.Must(err)
			return got.Refused
		}
		fingerprint := w.rotate(w.Centre.FreshKey())
		before := forged()
		w.change(s, api.CentreChange{Action: api.CentreTrust, Fingerprint: fingerprint})
		if after := forged(); before != "" || !strings.Contains(after, "of another centre") {
			w.T.Errorf("the site refuses the old key with %q before, and with %q after", before, after)
		}
		w.Must(w.contact(s, true))
	})
}

func TestTheOldestKeyGoesOnlyIfNoSiteNeedsIt(t *testing.T) {
	sitestest.Run(t, func(world *sitestest.World) {
		w, s := keyWorld{world}, world.NewSite("mine", nil)
		s.Join(true)
		for range 5 { // so the secret gets its largest size
			for range 49 {
				w.rotate(w.Centre.NextKey())
			}
			if _, err := w.Centre.NextKey(); !errors.Is(err, api.ErrConflict) {
				w.T.Fatalf("a rotation beyond the limit: %v", err)
			}
			w.Must(w.contact(s, true))
			w.rotate(w.Centre.NextKey())
			w.change(s, api.CentreChange{Action: api.CentreTrust, Fingerprint: w.rotate(w.Centre.FreshKey())})
			w.Must(w.contact(s, true))
		}
	})
}
