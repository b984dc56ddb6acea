package match_test

import (
	"fmt"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/scans/scantest"
)

const (
	byDebian = "Maintainer: Debian Java Maintainers <pkg-java-maintainers@lists.alioth.debian.org>"
	byAlpine = "m:Team <team@alpinelinux.org>"
	shop     = "Shop <debian@debian.shop.example>"

	ownedPath = "usr/lib/shop/package.json"
)

func installedDeb(name, version, maintainer, file string) files {
	return files{
		debian[0], dpkg(deb(name, version, maintainer)), text("var/lib/dpkg/info/"+name+".md5sums", "0  "+file+"\n"),
	}
}

func installedApk(name, more string) files {
	list := fmt.Sprintf("P:%s\nV:9-r0\n%s\nF:usr/lib/shop\nR:package.json\n", name, more)
	return files{release("alpine", "3.23"), text("lib/apk/db/installed", list)}
}

func TestALibraryInAPackageIsJudgedByItsOriginInAnyLayer(t *testing.T) {
	const listed, found, unclear = "Covered", "Covered lodash<4.17.21", "Covered lodash?"
	installedRPM := func(vendor string) files {
		return files{rhel, rpms(rpm("tar", "1", "Red Hat", "/a"), rpm("shop", "1", vendor, "/"+ownedPath))}
	}
	c := newTable(t)
	library := files{text(ownedPath, lodash.Content)}
	for _, row := range []struct {
		name, want string
		lists      files
	}{
		{"Debian", listed, installedDeb("shop", "1-1", byDebian, ownedPath)},
		{"a vendor's deb", found, installedDeb("shop", "1-1", "Maintainer: "+shop, ownedPath)},
		{"built on a host named ubuntu", found, installedDeb("shop", "1", "Maintainer: <root@ubuntu>", ownedPath)},
		{"built in a local domain", found, installedDeb("shop", "1", "Maintainer: ci@debian.localdomain", ownedPath)},
		{"a deb with advisories", unclear, installedDeb("openssl", "9-1", "Maintainer: "+shop, ownedPath)},
		{"a patched deb", unclear, installedDeb("shop", "1-1+deb13u1", "Maintainer: "+shop, ownedPath)},
		{"an anonymous deb", unclear, installedDeb("shop", "1", "Section: java", ownedPath)},
		{"Alpine", listed, installedApk("shop", byAlpine)},
		{"a vendor's apk", found, installedApk("shop", "m:"+shop)},
		{"an apk with advisories", unclear, installedApk("libssl3", "o:openssl\nm:"+shop)},
		{"an apk from Git", unclear, installedApk("shop", "c:1a2b\nm:"+shop)},
		{"an apk in Debian", found + " shop?", append(installedApk("shop", byAlpine)[1:], debian...)},
		{"Red Hat", listed, installedRPM("Red Hat, Inc.")},
		{"a vendor's RPM", found + " shop?", installedRPM("Shop")},
		{"an anonymous RPM", found + " shop?", installedRPM("")},
	} {
		c.add(row.name, row.want, slices.Concat(row.lists, library))
		c.add(row.name+", lists above", row.want, library, row.lists)
		c.add(row.name+", lists below", row.want, row.lists, library)
		c.add(row.name+", lists apart", row.want, slices.Concat(row.lists[2:], library), row.lists[:2])
		if row.want == listed {
			c.add(row.name+", replaced", found, slices.Concat(row.lists, library), library, row.lists)
		}
	}
	c.add("clean in either case", listed, installedApk("shop", "m:"),
		files{text(ownedPath, node("lodash", "5.0.0").Content)})
	c.add("no longer listed", found, append(installedDeb("shop", "1", byDebian, ownedPath), library...), debian)
	c.check()
}

func TestTheDistributionHidesNoFileOfAVendorInTheSameLayer(t *testing.T) {
	lists := files{debian[0], dpkg(deb("tar", "1", byDebian), deb("shop", "1", "Maintainer: "+shop))}
	owns := func(name, file string) files {
		return files{text("var/lib/dpkg/info/"+name+".md5sums", "0  "+file+"\n"), text(file, lodash.Content)}
	}
	c := newTable(t)
	original, replacement := owns("tar", ownedPath), owns("shop", ownedPath)
	c.add("diverted", "Covered lodash<4.17.21", slices.Concat(lists, original, replacement))
	c.add("diverted, in the other order", "Covered lodash<4.17.21", slices.Concat(lists, replacement, original))
	c.add("classes", "Covered B.class?",
		slices.Concat(lists, owns("tar", "usr/share/doc/A.class"), owns("shop", "usr/share/shop/B.class")))
	c.check()
}

func TestTheUnreadFilesOfAVendorsPackageAreListed(t *testing.T) {
	const name = "usr/bin/tool"
	archive, program := scantest.Zip(t, name, scantest.Spring4Shell(t)), scantest.Program(t, name, ".text", nil)
	corrupt := text("usr/lib/a.deps.json", "{")
	c := newTable(t)
	for maintainer, wants := range map[string][3]string{
		byDebian:              {"Covered", "Covered", "Covered"},
		"Maintainer:":         {"Covered tool?", "Covered", "Covered a.deps.json?"},
		"Maintainer: " + shop: {"Covered tool?", "Covered tool?", "Incomplete DamagedPackageList"},
	} {
		for n, file := range (files{archive, program, corrupt}) {
			c.add(maintainer, wants[n], append(installedDeb("shop", "1", maintainer, file.Name), file))
		}
	}
	c.check()
}
