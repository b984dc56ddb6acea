package inventory

import (
	"archive/zip"
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode"

	"skerry.dev/skerry/appliance/scans/scan"
)

// identify adds the archive itself by its file name and its manifest (ADR 141), unless one of the packages found in it
// stands for it.
func (j jar) identify(archive *zip.Reader, found []Package) {
	described := func(is func(pom Package) bool) bool {
		return slices.ContainsFunc(found, func(p Package) bool { return p.Inner == j.inner && p.Version != "" && is(p) })
	}
	file := parseJarName(j.base)
	if described(func(pom Package) bool { return named(pom, file.artifact) || named(pom, file.stem) }) {
		return
	}
	origins := javaPackages(archive)
	m := j.readManifest(archive, origins)
	p := guess(file, m)
	switch {
	case described(func(pom Package) bool {
		// Any other pom.properties is that of a library which was merged into the jar.
		return named(pom, p.Name) || named(pom, m.artifact()) ||
			file.version == "" && (p.Version == "" || compatible(pom.Version, p.Version))
	}):
	case p.Version == "":
		j.add(Package{Name: j.base, Source: file.stem, Unassessed: UnidentifiedJar})
	default:
		if endsIn(j.base, ".hpi", ".jpi") || m["jenkins-version"] != "" {
			origins = append(origins, "jenkins")
		}
		p.Clues.Group = m.group()
		p.Clues.Origins = strings.Join(slices.Concat(m.modules(), origins), " ")
		j.add(p)
	}
}

// UnidentifiedJar is the reason why a jar without a known name or version is not assessed.
const UnidentifiedJar = "unidentified jar"

// named reports whether a package from pom.properties has this name, with or without its group.
func named(pom Package, name string) bool {
	_, artifact, _ := strings.Cut(pom.Name, ":")
	return name != "" && (scan.Fold(artifact) == scan.Fold(name) || scan.Fold(pom.Name) == scan.Fold(name))
}

// A jarName is the file name of a jar.
type jarName struct {
	stem              string // without the extension
	artifact, version string // if the name has no version, artifact is the stem
}

// parseJarName splits a file name at the last hyphen before a version, as in log4j-1.2-api-2.17.1.jar. A number without
// a dot is the version only if there is no other, unlike in zstd-jni-1.5.5-1.jar.
func parseJarName(base string) jarName {
	stem := strings.TrimPrefix(strings.TrimSuffix(base, path.Ext(base)), "processed_") // Bazel adds this prefix
	n := jarName{stem: stem, artifact: stem}
	if endsIn(stem, "-api") { // in log4j-1.2-api.jar, the number belongs to the name
		return n
	}
	for i := len(stem) - 2; i > 0 && !strings.Contains(n.version, "."); i-- {
		if stem[i] == '-' && unicode.IsDigit(rune(stem[i+1])) {
			n.artifact, n.version = stem[:i], stem[i+1:]
		}
	}
	return n
}

// guess returns the names and the version of a jar without pom.properties.
func guess(file jarName, m manifest) Package {
	p := Package{Name: file.artifact, Version: file.version, Probable: true}
	switch {
	case file.version == "":
		p.Name, p.Version = cmp.Or(m.artifact(), file.artifact), m.version()
		p.Clues.Unsure = m.artifact() == "" && !m.mentions(file.artifact)
	case m.release() == "" || compatible(file.version, m.release()):
	case m.mentions(file.artifact): // packagers keep an old file name, such as spring3-core-3.x.jar
		p.Version = m.release()
	default: // the manifest is that of a library which was merged into the jar
		m = nil
	}
	if partOf(file.artifact, p.Name) { // the manifest names the product, and not this jar
		p.Name = file.artifact
	}
	p.Clues.Unsure = p.Clues.Unsure || bundleNames(file, m) != nil
	if aliases := aliasesOf(p, file, m); len(aliases) > 0 {
		p.Source, p.Clues.Aliases = aliases[0], strings.Join(aliases, " ")
	}
	return p
}

// aliasesOf returns the further names of a jar, the most likely first.
func aliasesOf(p Package, file jarName, m manifest) []string {
	candidates := append(bundleNames(file, m),
		withoutGroup(file.artifact), file.artifact, m.artifact(), withoutMajor(file.artifact, p.Version))
	if file.version == "" {
		candidates = append(candidates, m.withProduct(file.artifact))
	}
	names := []string{p.Name}
	for _, alias := range append(candidates, m.derivedNames()...) {
		same := func(other string) bool { return scan.Fold(other) == scan.Fold(alias) }
		if alias != "" && !slices.ContainsFunc(names, same) && !partOf(file.artifact, alias) {
			names = append(names, alias)
		}
	}
	return names[1:]
}

// bundleNames guesses the artifact of a jar that has only the name of its module, as in Eclipse. For example,
// org.eclipse.jetty.server is jetty-server. It returns nil for other jars.
func bundleNames(file jarName, m manifest) []string {
	unnamed := file.version == "" && m.artifact() == "" && len(m.title()) == 0
	for _, module := range m.modules() {
		words := strings.Split(module, ".")
		if len(words) > 2 && (unnamed || file.artifact == module || strings.HasPrefix(file.stem, module+"_")) {
			return []string{strings.Join(words[2:], "-"), strings.Join(words[len(words)-2:], "-")}
		}
	}
	return nil
}

// partOf reports whether an artifact is one part of a product, as poi-ooxml is of poi. It then does not have the
// advisories of the product's main artifact.
func partOf(artifact, product string) bool {
	rest, is := strings.CutPrefix(strings.ToLower(artifact), strings.ToLower(product)+"-")
	return is && rest != "" && unicode.IsLetter(rune(rest[0]))
}

// withoutMajor removes the major version from the first word of a name, or returns "". Packagers add it, as in
// tomcat10-jdbc.
func withoutMajor(artifact, version string) string {
	major, _, _ := strings.Cut(version, ".")
	first, _, _ := strings.Cut(artifact, "-")
	if name, numbered := strings.CutSuffix(first, major); numbered && len(name) > 2 {
		return name + artifact[len(first):]
	}
	return ""
}

// withoutGroup returns the name that users search for. Quarkus and sbt put the group before it, as in
// org.springframework.spring-beans.
func withoutGroup(artifact string) string {
	for i := len(artifact) - 2; i > 0; i-- {
		if artifact[i] == '.' && unicode.IsLetter(rune(artifact[i+1])) {
			return artifact[i+1:]
		}
	}
	return artifact
}

// compatible reports whether the numbers at the start of one version begin with those of the other.
func compatible(a, b string) bool {
	numbers := func(version string) []string {
		if end := strings.IndexFunc(version, func(r rune) bool { return r != '.' && !unicode.IsDigit(r) }); end >= 0 {
			version = version[:end]
		}
		return strings.Split(strings.TrimSuffix(version, "."), ".")
	}
	x, y := numbers(a), numbers(b)
	n := min(len(x), len(y))
	return slices.Equal(x[:n], y[:n]) && !endsIn(a, ".x")
}

// javaPackages returns the first three elements of the Java packages that have the most classes.
func javaPackages(archive *zip.Reader) []string {
	const elements, packagesMax = 3, 8
	counts := map[string]int{}
	var all []string
	for _, entry := range archive.File {
		name, isClass := strings.CutSuffix(entry.Name, ".class")
		if _, rest, inWebApp := strings.Cut(name, "-INF/classes/"); inWebApp {
			name = rest
		}
		if !isClass || strings.HasPrefix(name, "META-INF/") || !strings.Contains(name, "/") {
			continue
		}
		end := 0
		for range elements {
			end += strings.IndexByte(name[end:], '/') + 1
		}
		root := name[:end-1]
		if counts[root]++; counts[root] == 1 {
			all = append(all, root)
		}
	}
	slices.SortStableFunc(all, func(a, b string) int { return counts[b] - counts[a] })
	all = all[:min(len(all), packagesMax)]
	for i := range all {
		all[i] = strings.ReplaceAll(all[i], "/", ".")
	}
	return all
}
