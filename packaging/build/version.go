package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// pickVersion returns the version asked, or else a version derived from git. The result has a form that deb and rpm
// sort in the same order: 1.2.3~rc.1, 1.2.3, 1.2.3+5.gabcdef, 1.2.4.
func (j buildJob) pickVersion(ctx context.Context, asked string) (string, error) {
	if asked == "" {
		asked = j.describe(ctx)
	}
	v := strings.Replace(strings.TrimPrefix(asked, "v"), "-", "~", 1)
	if !regexp.MustCompile(`^[0-9]+(\.[0-9]+)*([~+][0-9A-Za-z.+]+)?$`).MatchString(v) {
		return "", fmt.Errorf("version %q: expected one such as 1.2.3, 1.3.0-rc.1 or 1.2.3+5.gabcdef", asked)
	}
	return v, nil
}

// describe returns the last tag with the number of commits since. Without a tag, it returns the version in the sources
// with the number of all commits.
func (j buildJob) describe(ctx context.Context) string {
	version := j.sourceVersion()
	count, err := j.git(ctx, "rev-list", "--count", "HEAD")
	if err != nil {
		return version // the sources are not a git checkout
	}
	commit, err := j.git(ctx, "rev-parse", "--short=12", "HEAD")
	if err != nil {
		return version
	}
	version += "+" + count + ".g" + commit
	if tag, err := j.git(ctx, "describe", "--tags", "--abbrev=0", "--match=v[0-9]*"); err == nil {
		version = tag
		if since, err := j.git(ctx, "rev-list", "--count", tag+"..HEAD"); err == nil && since != "0" {
			version += "+" + since + ".g" + commit
		}
	}
	if changed, err := j.git(ctx, "status", "--porcelain", "--untracked-files=no"); err == nil && changed != "" {
		version += plusOrDot(version) + "dirty"
	}
	return version
}

// sourceVersion returns the version in the sources, or 0.0.0 if they have none.
func (j buildJob) sourceVersion() string {
	source, err := os.ReadFile(j.source("appliance/build/version.go"))
	if err != nil {
		return "0.0.0"
	}
	m := regexp.MustCompile(`(?m)^const number = "(.+)"$`).FindSubmatch(source)
	if m == nil {
		return "0.0.0"
	}
	return string(m[1])
}

// stamp returns the version that the program reports. That is the version of the packages, with the commit appended
// unless the version has it already.
func (j buildJob) stamp(ctx context.Context) string {
	commit, err := j.git(ctx, "rev-parse", "--short=12", "HEAD")
	if err != nil || strings.Contains(j.version, commit) {
		return j.version
	}
	return j.version + plusOrDot(j.version) + "g" + commit
}

// plusOrDot returns the separator for appending build metadata to version.
func plusOrDot(version string) string {
	if strings.Contains(version, "+") {
		return "."
	}
	return "+"
}
