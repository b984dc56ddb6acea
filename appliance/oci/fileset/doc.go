// Package fileset reads the files of an artifact. A file is a layer with a name, as ORAS and podman write it, and a tag
// is a directory of such files.
//
// [Of] returns the files of a manifest as a [Set]. [Parse] reads an [Address], which names a file or a directory in a
// URL or in a command. Any client can push any name, so all ways out use only the names that [Clean] accepts.
//
// A large directory is an index whose [Parts] each have a range of names. A [Table] finds a file in a manifest without
// parsing the manifest again.
//
// The package knows no network and no disk.
package fileset
