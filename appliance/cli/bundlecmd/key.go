package bundlecmd

import (
	"bytes"
	"crypto"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/blobstore/durable"
)

func bundleVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check the files of a bundle for corruption",
		ArgsUsage: "DIR",
		Description: "Works without a registry. If files are corrupt, the command lists them and exits with 3: copy\n" +
			"them again.",
		Flags:  []cli.Flag{trustedKeyFlag(), cmdutil.OutputFlag()},
		Action: bundleVerify,
	}
}

func bundleVerify(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "DIR")
	if err != nil {
		return err
	}
	keys, err := trustedKeys(c, "key")
	if err != nil {
		return err
	}
	b, err := bundle.OpenIndex(args[0], keys)
	if err != nil {
		return err
	}
	m := cmdutil.NewMeter(c, "verify")
	damaged, err := b.Verify(c.Context, m.Show)
	m.End()
	if err != nil {
		return err
	}
	err = cmdutil.Show(c, map[string]any{"damaged": damaged, "index": b.Index}, func(w io.Writer) {
		for _, p := range damaged {
			cmdutil.Row(w, "Corrupt", p.Name, p.Why+": copy it again")
		}
		if len(damaged) == 0 {
			cmdutil.Row(w, "Good", cmdutil.Count(len(b.Index.Parts), "file"), human.Size(b.Index.Bytes()))
		}
		if c.String("key") == "" {
			cmdutil.Row(w, "Signature", "not verified", "--key sets the trusted signers")
		}
	})
	if err == nil && len(damaged) > 0 {
		return cmdutil.ErrFound
	}
	return err
}

func bundleKeyCommand() *cli.Command {
	return &cli.Command{
		Name:      "key",
		Usage:     "create a key to sign bundles",
		ArgsUsage: "FILE",
		Description: "Writes the private key to FILE and the public key to FILE.pub. Give FILE.pub to the other\n" +
			"side. You can also use an ECDSA, Ed25519 or RSA key from openssl (PEM). Signatures have the\n" +
			"format of cosign sign-blob.",
		Flags:  []cli.Flag{cmdutil.OutputFlag()},
		Action: bundleKey,
	}
}

func bundleKey(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "FILE")
	if err != nil {
		return err
	}
	private, public, err := bundle.NewKey()
	if err != nil {
		return err
	}
	if err := writeKey(args[0], private, 0o600); err != nil {
		return err
	}
	if err := writeKey(args[0]+".pub", public, 0o644); err != nil {
		return errors.Join(err, durable.Remove(args[0])) // half a pair would be in the way of the next attempt
	}
	files := map[string]string{"privateKeyFile": args[0], "publicKeyFile": args[0] + ".pub"}
	return cmdutil.ShowDone(c, files, "wrote %s, to sign with, and %s.pub, for the other side", args[0], args[0])
}

// writeKey writes a new file. It never replaces a file, because a key could not be created again.
func writeKey(file string, key []byte, perm fs.FileMode) error {
	err := durable.WriteInPlace(file, bytes.NewReader(key), os.O_EXCL, perm)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists: specify another file for the new key", file)
	}
	return err
}

// signingFlags returns the flags of the commands that sign.
func signingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "key", Usage: "sign with the private key in `FILE` (PEM); skerry bundle key creates one"},
		&cli.StringFlag{
			Name: "certificate", Usage: "add the certificate of --key from `FILE` (PEM), for receivers that trust its CA",
		},
	}
}

// signingKey returns the signer that --key and --certificate name. It returns nil if neither flag is set.
func signingKey(c *cli.Context) (crypto.Signer, error) {
	file := c.String("key")
	certificate := c.String("certificate")
	if file == "" && certificate != "" {
		return nil, cmdutil.Usagef("--certificate needs --key")
	}
	if file == "" {
		return nil, nil
	}
	text, err := plain.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read key: %w", err)
	}
	key, err := bundle.ParseKey(text)
	if err != nil {
		return nil, fmt.Errorf("read key %s: %w", file, err)
	}
	if certificate == "" {
		return key, nil
	}
	if text, err = plain.ReadFile(certificate); err != nil {
		return nil, fmt.Errorf("read certificate: %w", err)
	}
	certified, err := bundle.Certify(key, text)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s: %w", certificate, err)
	}
	return certified, nil
}

func trustedKeyFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "key", EnvVars: cmdutil.EnvVars("BUNDLE_KEY"),
		Usage: "accept only bundles that are signed by a public key in `FILE` (PEM), or by a certificate of a CA in it",
	}
}

func trustedKeys(c *cli.Context, flag string) (bundle.Keys, error) {
	file := c.String(flag)
	if file == "" {
		return nil, nil
	}
	text, err := plain.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read key: %w", err)
	}
	keys, err := bundle.ParseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("read key %s: %w", file, err)
	}
	return keys, nil
}

func openBundle(c *cli.Context, dir string) (*bundle.Bundle, error) {
	keys, err := trustedKeys(c, "key")
	if err != nil {
		return nil, err
	}
	return bundle.Open(dir, keys)
}
