//go:build laptop

package laptop

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

const (
	mib       = 1 << 20
	layerSize = 24 * mib
)

// A trip has the registries on both sides of the air gap.
type trip struct {
	line  *line.Line // to the source of the images
	auth  string     // the content of a file for --authfile
	layer []byte     // of team/big:v1
}

func TestTheTrip(t *testing.T) {
	source := skerry.Start(t, skerry.Options{Plain: true})
	tr := &trip{line: line.New(t, nil, http.DefaultTransport, source.URL), layer: make([]byte, layerSize)}
	login := base64.StdEncoding.EncodeToString([]byte(source.User + ":" + source.Password))
	tr.auth = fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, tr.line.Addr, login)
	_, _ = rand.Read(tr.layer) // never fails
	must(t, source.Push("team/big", "v1", tr.layer))
	must(t, source.Push("team/web", "v1", []byte("web")))
	must(t, source.Push("team/shop", "v1", []byte("shop")))

	linux, windows := newLinux(t), newWindows(t)
	tr.writeRequests(t, linux)
	tr.writeRequests(t, windows)

	t.Run("NeedsLinux", func(t *testing.T) { needsLinux(t, windows) })
	t.Run("AbsentDrive", func(t *testing.T) {
		windows.start(t, tr.create(`Q:\images`, "images.txt")...).expect(t, 1, `Q:\`)
	})
	t.Run("SameBundles", func(t *testing.T) { tr.sameBundles(t, linux, windows) })
	for _, step := range []struct {
		name string
		run  func(*testing.T, *computer)
	}{
		{"BadPaths", tr.badPaths},
		{"SmallDisk", tr.smallDisk},
		{"DiskFillsUp", tr.diskFillsUp},
		{"CtrlC", tr.ctrlC},
		{"LoginAndLoad", tr.loginAndLoad},
	} {
		linux.eraseDisk(t)
		windows.eraseDisk(t)
		t.Run(step.name+"/Linux", func(t *testing.T) { step.run(t, linux) })
		t.Run(step.name+"/Windows", func(t *testing.T) { step.run(t, windows) })
	}
	t.Run("CollidingNames", func(t *testing.T) { collidingNames(t, linux, windows) })
}

// writeRequests writes a list of images, a Compose project and a chart. Two of them have the line ends of Windows.
func (tr *trip) writeRequests(t *testing.T, c *computer) {
	t.Helper()
	team := tr.line.Addr + "/team"
	c.write(t, "auth.json", tr.auth)
	c.write(t, "images.txt", redirected(team+"/big:v1\n"))
	c.write(t, "stack/compose.yaml", "services:\r\n  web: {image: '"+team+"/web:${TAG}'}\r\n")
	c.write(t, "stack/.env", "TAG=v1\r\n")
	c.write(t, "shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.2.3\n")
	c.write(t, "shop/templates/pods/shop.yaml", "apiVersion: v1\nkind: Pod\nmetadata: {name: shop}\n"+
		"spec: {containers: [{name: shop, image: '"+team+"/{{ .Chart.Name }}:v1'}]}\n")
}

// create returns the arguments that write the images of a file into a bundle.
func (tr *trip) create(dir, file string) []string {
	return []string{
		"bundle", "create", dir, "--file", file, "--split", "4MiB", "--insecure", tr.line.Addr, "--authfile", "auth.json",
	}
}

func (tr *trip) sameBundles(t *testing.T, linux, windows *computer) {
	t.Helper()
	for _, c := range []*computer{linux, windows} {
		c.run(t, tr.create(c.onDisk("list"), "images.txt")...)
		c.run(t, tr.create(c.onDisk("compose"), "stack"+c.separator+"compose.yaml")...)
		c.run(t, tr.create(c.onDisk("chart"), "shop")...)
	}

	got, want := checksums(t, windows.disk), checksums(t, linux.disk)
	if !maps.Equal(got, want) || want["list/part-0006.tar"] == "" {
		t.Errorf("Windows wrote\n%v\nand Linux wrote\n%v", got, want)
	}
}

// checksums returns a checksum of each file below dir. It ignores the date in the index of a bundle.
func checksums(t *testing.T, dir string) map[string]string {
	t.Helper()
	date := regexp.MustCompile(`"created": *"[^"]*"`)
	sums := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		if filepath.Ext(name) == ".json" {
			content = date.ReplaceAll(content, nil)
		}
		sums[name] = fmt.Sprintf("%.6x", sha256.Sum256(content))
		return err
	}))
	return sums
}

func (tr *trip) badPaths(t *testing.T, c *computer) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(c.disk, "file"), nil, 0o600))
	for _, bad := range []struct {
		args   []string
		phrase string
	}{
		{tr.create(c.onDisk("file"), "images.txt"), c.onDisk("file")},
		{tr.create(c.onDisk("file", "below"), "images.txt"), c.onDisk("file")},
		{tr.create(c.onDisk("bundle"), c.onDisk("absent.txt")), c.onDisk("absent.txt")},
		{[]string{"bundle", "verify", c.onDisk("absent")}, "there is no bundle in " + c.onDisk("absent")},
		{[]string{"bundle", "verify", c.onDisk()}, "there is no bundle in " + c.onDisk()},
	} {
		c.start(t, bad.args...).expect(t, 1, bad.phrase)
	}
}

func (tr *trip) smallDisk(t *testing.T, c *computer) {
	t.Helper()
	create := tr.create(c.onDisk("bundle"), "images.txt")
	c.resize(t, "8m")
	c.start(t, create...).expect(t, 1, "the bundle needs 25 MiB more, and there is room for 7 MiB in "+c.onDisk("bundle"))

	c.resize(t, ample)
	c.run(t, create...)
	c.run(t, "bundle", "verify", c.onDisk("bundle"))
}

func (tr *trip) diskFillsUp(t *testing.T, c *computer) {
	t.Helper()
	p, proceed := tr.startAndStall(t, c)
	c.resize(t, "20m")
	proceed()
	p.expect(t, 1, "make room for", "run the same command again")

	c.resize(t, ample)
	tr.resume(t, c)
}

func (tr *trip) ctrlC(t *testing.T, c *computer) {
	t.Helper()
	p, proceed := tr.startAndStall(t, c)
	c.start(t, tr.create(c.onDisk("bundle"), "images.txt")...).expect(t, 1, "another")

	must(t, p.cmd.Process.Signal(os.Interrupt)) // wine turns it into the console's event for Ctrl-C
	p.expect(t, 1, "interrupted")
	proceed()

	c.start(t, "bundle", "verify", c.onDisk("bundle")).expect(t, 1, "is not complete")
	tr.resume(t, c)
}

// startAndStall starts a bundle, and returns when two of its parts are complete. The download stalls after 16 MiB,
// until the caller calls proceed.
func (tr *trip) startAndStall(t *testing.T, c *computer) (p *process, proceed func()) {
	t.Helper()
	released := make(chan struct{})
	proceed = sync.OnceFunc(func() { close(released) })
	t.Cleanup(proceed)
	stallAt := tr.line.Blobs() + 16*mib
	tr.line.Is(line.Through(func(r *http.Request, _ int, data []byte) ([]byte, error) {
		if line.Blob(r) && tr.line.Blobs() > stallAt {
			<-released
		}
		return data, nil
	}))

	p = c.start(t, tr.create(c.onDisk("bundle"), "images.txt")...)
	await.Within(2*time.Minute).Success(t, "the third part", func() error {
		_, err := os.Stat(filepath.Join(c.disk, "bundle", "part-0003.tar"))
		return err
	})
	return p, proceed
}

// resume completes the bundle of [trip.startAndStall], which must not download its first two parts again.
func (tr *trip) resume(t *testing.T, c *computer) {
	t.Helper()
	before := tr.line.Blobs()
	c.run(t, tr.create(c.onDisk("bundle"), "images.txt")...)
	if fetched := tr.line.Blobs() - before; fetched > layerSize-7*mib {
		t.Errorf("the resumed bundle downloads %d of %d MiB", fetched/mib, layerSize/mib)
	}
	c.run(t, "bundle", "verify", c.onDisk("bundle"))
}

// loginAndLoad takes the steps of laptops.md, with a bundle at the top of the disk.
func (tr *trip) loginAndLoad(t *testing.T, c *computer) {
	t.Helper()
	c.run(t, tr.create(c.onDisk(), "images.txt")...)

	far := skerry.Start(t, skerry.Options{})
	c.write(t, "password.txt", redirected(far.Password+"\n"))
	login := []string{"login", far.Addr, "--username", far.User, "--password-file", "password.txt"}
	c.start(t, login...).expect(t, 1, "skerry trust")

	keys := far.Must("key", "list", "--data", far.Options.Data)
	fingerprint := regexp.MustCompile(`(?m)^ca .*(sha256:\w+)`).FindStringSubmatch(keys)
	if fingerprint == nil {
		t.Fatalf("no fingerprint of the CA in:\n%s", keys)
	}
	ca := c.run(t, "trust", "--server", far.Addr, "--fingerprint", fingerprint[1], "--print")
	c.write(t, "ca.crt", redirected(ca))
	c.run(t, append(login, "--ca", "ca.crt")...)

	c.run(t, "bundle", "load", c.onDisk())
	c.run(t, "ready", "--file", "images.txt")
	repository := regexp.MustCompile(`\S+/team/big`).FindString(c.run(t, "ls"))
	must(t, far.Pull(repository, "v1", tr.layer))
}
