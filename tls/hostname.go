package tls

import (
	"os"
	"slices"
	"strings"
)

// FullHostNames returns the names that hostname -f can print on this machine. It reads only files, because a start
// must not wait for DNS (I8). The names are for certificates, and do not identify the machine.
func FullHostNames() []string {
	host, err := os.Hostname()
	if err != nil {
		return nil
	}
	// A container may lack these files.
	hosts, _ := os.ReadFile("/etc/hosts")
	resolver, _ := os.ReadFile("/etc/resolv.conf")
	return fullHostNames(host, string(hosts), string(resolver))
}

// fullHostNames returns the other names of host in the hosts file. Without any, it appends each search domain.
func fullHostNames(host, hosts, resolver string) []string {
	host = strings.ToLower(host)
	names := namesInHosts(host, hosts)
	if len(names) == 0 && !strings.Contains(host, ".") {
		for _, domain := range searchDomains(resolver) {
			names = append(names, host+"."+domain)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return checkName(name) != nil || name[0] == '*' })
}

// namesInHosts returns the canonical name of host, and the aliases that differ from host only in their domain.
func namesInHosts(host, hosts string) (names []string) {
	short, _, _ := strings.Cut(host, ".")
	for line := range strings.Lines(hosts) {
		_, entry := splitEntry(line)
		if !slices.Contains(entry, host) {
			continue
		}

		for i, name := range entry {
			label, _, _ := strings.Cut(name, ".")
			canonical := i == 0 && label != "localhost"
			if name != host && (canonical || label == short) {
				names = append(names, name)
			}
		}
	}
	return names
}

// searchDomains returns the domains in the text of resolv.conf, where the last entry wins.
func searchDomains(resolver string) (domains []string) {
	for line := range strings.Lines(resolver) {
		if keyword, names := splitEntry(line); keyword == "search" || keyword == "domain" {
			domains = names
		}
	}
	return domains
}

// splitEntry returns the first word of a line, and the names after it in lower case, without a final dot.
func splitEntry(line string) (first string, names []string) {
	line, _, _ = strings.Cut(strings.ToLower(line), "#")
	words := strings.Fields(line)
	if len(words) == 0 {
		return "", nil
	}
	for _, name := range words[1:] {
		names = append(names, strings.TrimSuffix(name, "."))
	}
	return words[0], names
}
