// Command replay applies a log to a new database. It is built with the present package meta, and with that of the last
// release, so it must only use what both have.
//
// The input has one command in each line, in hexadecimal. The first line of the output is the level of the program.
// Each further line has the result of a command, and the digest that skerry cluster digest would print after it.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"os"

	"skerry.dev/skerry/meta"
)

func main() {
	if err := replay(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func replay(dir string) error {
	db, err := meta.OpenDB(meta.DBConfig{Dir: dir})
	if err != nil {
		return err
	}
	fmt.Println(meta.Level)
	lines := bufio.NewScanner(os.Stdin)
	for index := uint64(1); lines.Scan(); index++ {
		command, err := hex.DecodeString(lines.Text())
		if err != nil {
			return err
		}
		results, err := db.Apply([]uint64{index}, [][]byte{command}, nil)
		if err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		sum, _, err := db.Digest(context.Background())
		if err != nil {
			return err
		}
		fmt.Printf("%x %s\n", results[0], sum)
	}
	if err := lines.Err(); err != nil {
		return err
	}
	return db.Close()
}
