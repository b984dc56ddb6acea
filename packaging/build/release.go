package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	sumsFile     = "SHA256SUMS"
	licensesFile = "THIRD_PARTY_LICENSES" // the output of skerry licenses
)

// release writes all files of a release, their checksums, and the signature of the checksums if there is a key.
func (j buildJob) release(ctx context.Context) error {
	if err := j.packages(ctx); err != nil {
		return err
	}
	for _, step := range []func() error{j.programs, j.licenses, j.boms, j.image, j.imageArchive, j.chart, j.sums} {
		if err := step(); err != nil {
			return err
		}
	}
	if j.key == "" {
		return nil
	}
	return j.sign(ctx)
}

// artifact returns the path of the file of the release whose name ends with suffix.
func (j buildJob) artifact(suffix string) string {
	return filepath.Join(j.out, "skerry_"+j.version+"_"+suffix)
}

// programs writes the plain binary for each platform.
func (j buildJob) programs() error {
	for _, p := range j.platforms() {
		binary, err := os.ReadFile(j.stagePath("skerry-" + p.name()))
		if err != nil {
			return err
		}
		if err := os.WriteFile(j.artifact(p.programSuffix()), binary, 0o755); err != nil { //nolint:gosec // a program
			return err
		}
	}
	return nil
}

// licenses writes the licenses of all that the programs contain.
func (j buildJob) licenses() error {
	text, err := os.ReadFile(j.stagePath(licensesFile))
	if err != nil {
		return err
	}
	return os.WriteFile(j.artifact(licensesFile), text, 0o644)
}

// sums writes the checksums of the files of this version, in the format of sha256sum.
func (j buildJob) sums() error {
	entries, err := os.ReadDir(j.out)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), filepath.Base(j.artifact(""))) {
			continue
		}
		content, err := os.ReadFile(filepath.Join(j.out, e.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), e.Name())
	}
	return os.WriteFile(filepath.Join(j.out, sumsFile), []byte(sums.String()), 0o644)
}

// sign writes the signature of the checksums. It runs openssl, which can ask for the passphrase of the key.
func (j buildJob) sign(ctx context.Context) error {
	sums := filepath.Join(j.out, sumsFile)
	cmd := exec.CommandContext(ctx, "openssl", "dgst", "-sha256", "-sign", j.key, sums)
	cmd.Stdin, cmd.Stderr = os.Stdin, os.Stderr
	signature, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("sign with %s: %w; this needs openssl, and a private ECDSA or RSA key as PEM", j.key, err)
	}
	return os.WriteFile(sums+".sig", signature, 0o644)
}
