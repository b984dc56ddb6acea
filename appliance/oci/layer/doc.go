// Package layer reads the layers of container images. It treats them as hostile input, and writes no file.
//
// [Decompress] gives the tar archive of a layer, and [Entries] says what each entry of the archive does. There are
// three ways to combine layers:
//
//   - A [Tree] has all names of an image, and follows links. It is built from the lowest layer up.
//   - A [Mask] says which lower files a layer hides. It is small, so it can be stored for each layer.
//   - [Files] streams one directory from the top layer down, and can stop early.
//
// All of them follow the rules of a container runtime on overlayfs (ADR 135):
//
//   - Two directories with the same name merge. Any other entry replaces the lower one, with everything below it.
//   - The parents of an entry are directories, even if the layer does not list them.
//   - A whiteout or an opaque directory hides only files of lower layers, wherever it stands in its own layer.
//   - A hard link keeps its content if an upper layer replaces its target.
//   - An entry's path can lead through a symbolic link of the same layer, but not through one of a lower layer.
package layer
