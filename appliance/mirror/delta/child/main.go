package child

import (
	_ "crypto/sha256" // the algorithms of digests
	_ "crypto/sha512"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/process"
)

// Command is the first argument of the process. The program must call [Main] with the other arguments.
const Command = "delta"

// These are the tasks of the process, its second argument.
const (
	taskMake    = "make"
	taskApply   = "apply"
	taskAwaited = "apply-awaited" // with the usual priority
)

// These are the exit codes of the process. Go ends it with 2 after a panic.
const (
	exitFailed  = 1
	exitUnlike  = 3
	exitLimit   = 4
	exitDamaged = 5
	exitLayer   = 6
)

// Main is the process that [Process] starts. It returns the exit code.
func Main(args []string) int {
	process.Demote(len(args) > 0 && args[0] == taskAwaited)
	return Work(args)
}

// Work is [Main] with the usual priority. It is for tests, which would starve on a busy machine.
func Work(args []string) int {
	err := work(args)
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, err)
	for code, cause := range causes() {
		if errors.Is(err, cause) {
			return code
		}
	}
	return exitFailed
}

// causes returns the errors that exit codes stand for.
func causes() map[int]error {
	return map[int]error{
		exitUnlike: delta.ErrUnlike, exitLimit: delta.ErrLimit, exitDamaged: delta.ErrDamaged, exitLayer: ErrLayer,
	}
}

// work runs "make OLD NEW", or a task that applies with "OLD SIZE". OLD and NEW are the digests of the files 3 and 4.
func work(args []string) error {
	if len(args) != 3 || !slices.Contains([]string{taskMake, taskApply, taskAwaited}, args[0]) {
		return errors.New("skerry delta is only for skerry serve, which uses deltas automatically")
	}
	old, err := verified(os.NewFile(3, "old layer"), digest.Digest(args[1]))
	if err != nil {
		return err
	}
	if args[0] != taskMake {
		size, err := strconv.ParseInt(args[2], 10, 64)
		if err != nil {
			return err
		}
		return delta.Apply(os.Stdout, old, os.NewFile(4, "delta"), size)
	}
	layer, err := verified(os.NewFile(4, "new layer"), digest.Digest(args[2]))
	if err != nil {
		return err
	}
	return delta.Make(os.Stdout, old, layer)
}

// verified returns the bytes of a file, or ErrLayer if they do not match d.
func verified(f *os.File, d digest.Digest) (*io.SectionReader, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	v := d.Verifier()
	size, err := io.Copy(v, io.NewSectionReader(f, 0, 1<<62))
	if err != nil || !v.Verified() {
		return nil, errors.Join(fmt.Errorf("%s: %w", d, ErrLayer), err)
	}
	return io.NewSectionReader(f, 0, size), nil
}
