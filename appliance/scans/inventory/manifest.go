package inventory

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// manifestMax is how much of a manifest is read. The rest of a longer one has the checksums of a signed jar.
const manifestMax = 256 << 10

// A manifest has the attributes in META-INF/MANIFEST.MF, by their names in lower case. It may be nil.
type manifest map[string]string

// readManifest returns the manifest of a jar with these Java packages. Of a damaged one, it returns the readable part.
func (w *walker) readManifest(archive *zip.Reader, origins []string) manifest {
	const name = "META-INF/MANIFEST.MF"
	at := slices.IndexFunc(archive.File, func(f *zip.File) bool { return strings.EqualFold(f.Name, name) })
	if at < 0 {
		return nil
	}
	r, err := archive.File[at].Open()
	if err != nil {
		return nil
	}
	defer r.Close()
	text, _ := io.ReadAll(io.LimitReader(meteredReader{r, &w.left}, manifestMax)) // hold and walk report faults and limits
	return parseManifest(string(text), origins)
}

// parseManifest returns the main section. If that has no version, it adds the section of the jar's main Java package,
// where older tools describe the jar.
func parseManifest(text string, origins []string) manifest {
	text = strings.NewReplacer("\r\n ", "", "\n ", "", "\r\n", "\n").Replace(text)
	main, rest, _ := strings.Cut(text, "\n\n")
	m := parseSection(main)
	if m.version() != "" || len(origins) == 0 {
		return m
	}
	for section := range strings.SplitSeq(rest, "\n\n") {
		if !strings.Contains(section, "Implementation-Version") {
			continue
		}
		s := parseSection(section)
		name, origin := strings.ReplaceAll(strings.TrimSuffix(s["name"], "/"), "/", ".")+".", origins[0]+"."
		if strings.HasPrefix(name, origin) || strings.HasPrefix(origin, name) {
			maps.Copy(s, m)
			return s
		}
	}
	return m
}

func parseSection(text string) manifest {
	m := manifest{}
	for line := range strings.Lines(text) {
		if key, value, found := strings.Cut(line, ":"); found {
			value, _, _ = strings.Cut(value, ";") // OSGi adds directives
			m[strings.ToLower(key)] = strings.Trim(value, "\" \t\r\n")
		}
	}
	return m
}

var (
	dottedVersion = lazy.Regexp(`^v?(\d+\.\d+(?:[-.+_]?[0-9A-Za-z]+)*)`)
	artifactID    = lazy.Regexp(`^[A-Za-z](?:[\w-]|\.\d)*$`)
	dottedName    = lazy.Regexp(`^[a-z][\w-]*(?:\.[\w-]+)+$`)
	letters       = lazy.Regexp(`[a-z]+`)
)

// versionAt returns the version at the start of an attribute, or "". Some tools write a date or a commit there.
func (m manifest) versionAt(key string) string {
	if found := dottedVersion().FindStringSubmatch(m[key]); found != nil {
		return found[1]
	}
	return ""
}

// release returns the version that the build has written. Unlike the others, it can correct a file name.
func (m manifest) release() string {
	version := cmp.Or(m.versionAt("plugin-version"), m.versionAt("implementation-version"))
	if version == "" && m["implementation-version"] != "" {
		return m.specification()
	}
	return version
}

// specification returns the version of the specification, or "". One with two numbers is a standard's, as in JDBC 4.2.
func (m manifest) specification() string {
	if version := m.versionAt("specification-version"); strings.Count(version, ".") >= 2 {
		return version
	}
	return ""
}

// version returns the best version in the manifest, or "".
func (m manifest) version() string {
	bundle := m.versionAt("bundle-version")
	if parts := strings.Split(bundle, "."); strings.HasPrefix(m["bundle-symbolicname"], "derby") && len(parts) > 2 {
		n, _ := strconv.Atoi(parts[2]) // Derby writes 10.14.2.0 as 10.14.2000000
		bundle = fmt.Sprintf("%s.%s.%d.%d", parts[0], parts[1], n/1e6, n%1e6)
	}
	return cmp.Or(m.release(), bundle, m.specification())
}

// coordinates splits a title such as org.example:shop. Ivy writes # instead of the colon.
func (m manifest) coordinates() (group, artifact string) {
	group, artifact, _ = strings.Cut(strings.ReplaceAll(m["implementation-title"], "#", ":"), ":")
	if !artifactID().MatchString(artifact) || strings.Contains(group, " ") {
		return "", ""
	}
	return group, artifact
}

// group returns the group that the manifest declares, or "".
func (m manifest) group() string {
	group, _ := m.coordinates()
	return cmp.Or(m["group-id"], group, m["implementation-vendor-id"])
}

// artifact returns the first name that has the form of an artifact's, or "".
func (m manifest) artifact() string {
	_, artifact := m.coordinates()
	for _, name := range []string{
		m["short-name"], artifact, m["implementation-title"], m["bundle-name"], m["bundle-symbolicname"],
	} {
		if artifactID().MatchString(name) {
			return strings.ToLower(name)
		}
	}
	return ""
}

// modules returns the names in the form of a Java package, such as org.apache.tomcat-catalina.
func (m manifest) modules() (names []string) {
	for _, key := range []string{"bundle-symbolicname", "automatic-module-name", "implementation-title"} {
		if dottedName().MatchString(m[key]) && !slices.Contains(names, m[key]) {
			names = append(names, m[key])
		}
	}
	return names
}

// title returns the words of the name for people, without the publisher.
func (m manifest) title() []string {
	words := strings.Fields(strings.ToLower(cmp.Or(m["implementation-title"], m["bundle-name"])))
	words = slices.DeleteFunc(words, func(word string) bool { return word == "apache" || word == "eclipse" })
	if slices.ContainsFunc(words, func(word string) bool { return !artifactID().MatchString(word) }) {
		return nil
	}
	return words
}

// withProduct puts the name of the product before a file name, or returns "". Tomcat's catalina.jar is tomcat-catalina.
func (m manifest) withProduct(stem string) string {
	if title := m.title(); len(title) == 1 && !strings.Contains(strings.ToLower(stem), title[0]) {
		return title[0] + "-" + stem
	}
	return ""
}

// derivedNames returns the names that the artifact of a renamed jar may have.
func (m manifest) derivedNames() (names []string) {
	title, modules := m.title(), m.modules()
	if len(title) > 1 {
		names = append(names, strings.Join(title, "-"))
	}
	for _, module := range modules {
		names = append(names, module)
		if len(title) > 0 && strings.Contains(module, "."+title[0]) { // as in PostgreSQL JDBC Driver
			names = append(names, title[0])
		}
	}
	return names
}

// mentions reports whether the manifest has the first word of a name.
func (m manifest) mentions(name string) bool {
	word := letters().FindString(strings.ToLower(name))
	about := append(m.modules(), m.artifact(), m["implementation-title"], m["specification-title"], m["bundle-name"])
	return slices.Contains(letters().FindAllString(strings.ToLower(strings.Join(about, " ")), -1), word)
}
